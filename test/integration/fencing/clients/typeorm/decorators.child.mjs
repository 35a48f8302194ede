// Prints the outcomes of locked methods that use `joinRepositories` together with the transactions of another package.
import { ClsPluginTransactional, Transactional, TransactionHost } from '@nestjs-cls/transactional';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { ClsModule } from 'nestjs-cls';
import { afterCommit, Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { bindLocks } from 'nestjs-locked/testing';
import { DataSource, EntitySchema } from 'typeorm';
import { importFrom } from '../../../../support/fencing/open-client.mjs';

const [library, url, mode, placement] = process.argv.slice(2);
const Account = new EntitySchema({
  name: 'accounts',
  columns: { id: { type: 'int', primary: true }, balance: { type: 'int' } },
});

class Bank {
  async change(id, work) {
    await work(id);
  }
}
Object.defineProperty(
  Bank.prototype,
  'change',
  Reflect.decorate(
    [Locked('account:<0>', { transaction: true })],
    Bank.prototype,
    'change',
    Object.getOwnPropertyDescriptor(Bank.prototype, 'change'),
  ),
);

async function start(...imports) {
  const database = TypeOrmModule.forRoot({ type: 'postgres', url, poolSize: 2, entities: [Account] });
  const locks = LockModule.forRoot({ backend: memory({ singleProcess: true }), joinRepositories: mode !== 'unjoined' });
  Module({ imports: [database, locks, ...imports] })(Bank);
  return await NestFactory.createApplicationContext(Bank, { logger: ['warn', 'error'] });
}

async function startWithCls() {
  const { TransactionalAdapterTypeOrm } = await importFrom('clients', '@nestjs-cls/transactional-adapter-typeorm');
  const adapter = new TransactionalAdapterTypeOrm({ dataSourceToken: DataSource });
  const app = await start(ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ adapter })] }));
  const host = app.get(TransactionHost);
  return {
    app,
    decorator: Transactional(),
    nest: (work) => host.withTransaction(work),
    getAccounts: () => host.tx.getRepository(Account),
  };
}

async function startWithTransactional() {
  const transactional = await importFrom('clients', 'typeorm-transactional');
  transactional.initializeTransactionalContext({ storageDriver: mode });
  const app = await start();
  const accounts = transactional.addTransactionalDataSource(app.get(DataSource)).getRepository(Account);
  return {
    app,
    decorator: transactional.Transactional(),
    onCommit: transactional.runOnTransactionCommit,
    nest: transactional.runInTransaction,
    getAccounts: () => accounts,
  };
}

const {
  app,
  decorator,
  onCommit = afterCommit,
  nest,
  getAccounts,
} = await (library === 'nestjs-cls' ? startWithCls() : startWithTransactional());
const decline = () => Promise.reject(new Error('declined'));

async function deposit(id) {
  const add = (amount) => getAccounts().increment({ id }, 'balance', amount);
  await add(1);
  await Promise.allSettled([nest(() => add(2).then(decline))]);
  await nest(() => nest(() => add(4)));
  await add(8);
  if (id === 2) await decline();
}

/** The inner transactions join that of the decorator, so they may overlap. */
async function depositInParallel(id) {
  const add = async (amount) => {
    await getAccounts().increment({ id }, 'balance', amount);
    onCommit(() => console.log(`hook ${id}`));
  };
  await Promise.all([nest(() => add(1)), nest(() => add(2))]);
  if (id === 2) await decline();
}

if (placement === 'below') {
  class Teller {}
  const decorators = [Locked('account:<0>', { transaction: true }), decorator];
  const method = { value: depositInParallel, configurable: true, writable: true };
  Object.defineProperty(Teller.prototype, 'deposit', Reflect.decorate(decorators, Teller.prototype, 'deposit', method));
  const teller = bindLocks(new Teller(), app.get(LockService));
  await teller.deposit(2).catch(({ message }) => console.log(message));
  await teller.deposit(1);
} else if (mode !== 'unjoined') {
  const results = await Promise.allSettled([1, 2, 3].map((id) => app.get(Bank).change(id, deposit)));
  console.log(results.map(({ reason }) => reason?.message ?? 'committed').join());
}
await app.close();
