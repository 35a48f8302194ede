// No lock decorator may be applied before the last group of tests, because the first one counts for the whole process.

import { forwardRef, Inject, Injectable, Module } from '@nestjs/common';
import { LazyModuleLoader } from '@nestjs/core';
import { Injector } from '@nestjs/core/injector/injector.js';
import { EventPattern } from '@nestjs/microservices';
import { Locked, LockService } from 'nestjs-locked';
import { callWhileHeldAndFree } from '../../../support/nest/application.js';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';
import { Servers } from './servers.js';

const getInstantiate = (): unknown => Reflect.get(Injector.prototype, 'instantiateClass');
const instantiate = getInstantiate();

/** Lists the methods that the server has in place of those of its class. */
const listWrapped = (server: object): string[] =>
  Object.keys(server).filter(
    (name) => typeof Reflect.get(Object.getPrototypeOf(server) as object, name) === 'function',
  );

let servers: Servers;
let closed: Servers;

beforeAll(async () => {
  closed = await Servers.start();
  await closed.close();
  servers = await Servers.start();
});
afterAll(() => servers.close());

describe('an application that only uses LockService', () => {
  it('keeps the injector and its servers unchanged', async () => {
    servers.tcp.addHandler('pay', () => servers.app.get(LockService).using('order', () => 'paid'));
    expect(await servers.request('pay')).toBe('paid');

    expect(getInstantiate()).toBe(instantiate);
    expect([servers.tcp, servers.rabbit].flatMap(listWrapped)).toEqual([]);
  });
});

describe('a lazily loaded module with the first lock decorator', () => {
  let payLater: () => Promise<string>;

  beforeAll(async () => {
    @Injectable()
    class Orders {
      readonly payLater = () => this.pay();

      constructor(@Inject(forwardRef(() => 'payments')) readonly payments: unknown) {}

      @Locked('order', { wait: 0 })
      async pay(): Promise<string> {
        return 'paid';
      }

      @EventPattern('paid')
      @Locked('order')
      async onPaid(_id: number): Promise<void> {}

      @EventPattern('shipped')
      @Locked('shipment', { wait: 0, onBusy: 'skip' })
      async onShipped(_id: number): Promise<void> {}
    }

    @Module({ providers: [Orders, { provide: 'payments', useValue: {} }] })
    class OrdersModule {}

    const orders = (await servers.app.get(LazyModuleLoader).load(() => OrdersModule)).get(Orders);
    payLater = orders.payLater;
    servers.addHandlers(orders);
  });

  it('locks in an arrow property of a class with forwardRef()', async () => {
    expect(await callWhileHeldAndFree(servers.app, 'order', payLater)).toEqual(['LOCK_BUSY', 'paid']);
  });

  it('frees the TCP slot of a waiting event', async () => {
    expect(await servers.requestBehindWaitingEvent()).toBe('pong');
  });

  it('acks a RabbitMQ event that it skips (an imitated channel)', async () => {
    expect(await servers.countAcksOfSkippedEvent()).toBe(IS_NESTJS_10 ? 0 : 1);
  });

  it('leaves the servers of a closed application unchanged', () => {
    expect([closed.tcp, closed.rabbit].flatMap(listWrapped)).toEqual([]);
  });
});
