// These locks cannot be seen in the application's controllers and providers when it starts.

import { forwardRef, Inject, Injectable, Module } from '@nestjs/common';
import { LazyModuleLoader } from '@nestjs/core';
import { EventPattern } from '@nestjs/microservices';
import { Locked } from 'nestjs-locked';
import { boot, callWhileHeldAndFree } from '../../../support/nest/application.js';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';
import { Servers } from './servers.js';

it('locks in an arrow property of a lazily loaded subclass that adds forwardRef() to a locked class', async () => {
  class Sales {
    @Locked('order', { wait: 0 })
    async pay(): Promise<string> {
      return 'paid';
    }
  }
  const app = await boot({ providers: [Sales] });

  @Injectable()
  class Orders extends Sales {
    readonly onPaid = () => this.pay();

    constructor(@Inject(forwardRef(() => 'payments')) readonly payments: unknown) {
      super();
    }
  }

  @Module({ providers: [Orders, { provide: 'payments', useValue: {} }] })
  class OrdersModule {}

  const { onPaid } = (await app.get(LazyModuleLoader).load(() => OrdersModule)).get(Orders);
  const results = await callWhileHeldAndFree(app, 'order', onPaid);
  await app.close();

  expect(results).toEqual(['LOCK_BUSY', 'paid']);
});

describe('a locked provider that is registered on a server by hand', () => {
  @Injectable()
  class Orders {
    @EventPattern('paid')
    @Locked('order')
    async onPaid(_id: number): Promise<void> {}

    @EventPattern('shipped')
    @Locked('shipment', { wait: 0, onBusy: 'skip' })
    async onShipped(_id: number): Promise<void> {}
  }

  let servers: Servers;

  beforeEach(async () => {
    servers = await Servers.start({ providers: [Orders] });
    servers.addHandlers(servers.app.get(Orders));
  });
  afterEach(() => servers.close());

  it('frees the TCP slot of a waiting event', async () => {
    expect(await servers.requestBehindWaitingEvent()).toBe('pong');
  });

  it('acks a RabbitMQ event that it skips (an imitated channel)', async () => {
    expect(await servers.countAcksOfSkippedEvent()).toBe(IS_NESTJS_10 ? 0 : 1);
  });
});
