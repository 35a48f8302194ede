// Makes a nested call behind @Transactional() of typeorm-transactional, and prints the order in which the methods end.
import { detached, Locked } from 'nestjs-locked';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { DataSource } from 'typeorm';
import { importFrom } from '../../../../support/fencing/open-client.mjs';

const [packageName, url, call, innerOptions, outerOptions] = process.argv.slice(2);
const transactional = await importFrom('clients', packageName);
transactional.initializeTransactionalContext({ storageDriver: 'ASYNC_LOCAL_STORAGE' });
const dataSource = await new DataSource({ type: 'postgres', url }).initialize();
transactional.addTransactionalDataSource(dataSource);

class Orders {
  reservation;

  async pay() {
    this.reservation = call === 'detached' ? detached(() => this.reserve()) : this.reserve();
    if (call === 'awaited') await this.reservation;
    await dataSource.query('SELECT 1');
    console.log('paid');
  }

  async reserve() {
    console.log('reserved');
  }
}

function decorate(name, ...decorators) {
  const descriptor = Object.getOwnPropertyDescriptor(Orders.prototype, name);
  Object.defineProperty(Orders.prototype, name, Reflect.decorate(decorators, Orders.prototype, name, descriptor));
}
decorate('pay', Locked('order', JSON.parse(outerOptions)), transactional.Transactional());
decorate('reserve', Locked('order', JSON.parse(innerOptions)));

const orders = bindLocks(new Orders(), provideFakeLocks());
await orders.pay();
await orders.reservation;
await dataSource.destroy();
