import { setTimeout as sleep } from 'node:timers/promises';
import { Controller, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClientProxyFactory, EventPattern, Transport } from '@nestjs/microservices';
import { lockChannels, Locked, LockModule } from 'nestjs-locked';
import { Lockers } from '../../support/cli/lockers.js';
import { freePorts } from '../../support/free-ports.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { latency } from '../../support/proxy/toxics.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { subscribeTo } from '../../support/subscribe-to.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const EVENTS = 200;

it('passes every TCP event for a busy key to `onBusy`, at a round trip of 60 ms', async () => {
  const counts = { busy: 0, dropped: 0 };
  const server = await startRedis();
  const proxy = await TcpProxy.start(server.url);

  @Controller()
  class Orders {
    @EventPattern('paid')
    @Locked('order', { wait: '1s', onBusy: () => void (counts.busy += 1) })
    async onPaid(_order: number): Promise<void> {}
  }
  @Module({ imports: [LockModule.forRoot({ backend: proxy.url })], controllers: [Orders] })
  class AppModule {}

  const tcp = { transport: Transport.TCP, options: { host: '127.0.0.1', port: (await freePorts(1))[0]! } } as const;
  const app = await NestFactory.createMicroservice(AppModule, { ...tcp, logger: false });
  const client = ClientProxyFactory.create(tcp);
  const lockers = new Lockers();
  const unsubscribe = subscribeTo(lockChannels.dropped, () => counts.dropped++);
  try {
    await (await lockers.open(server.url)).acquire('order');
    await app.listen();
    proxy.add(latency({ latencyMs: 30 }));
    for (let i = 0; i < EVENTS; i++) {
      client.emit('paid', i);
      await sleep(10);
    }
    await pollUntil('all events have ended', async () => counts.busy + counts.dropped === EVENTS);
    expect(counts).toEqual({ busy: EVENTS, dropped: 0 });
  } finally {
    unsubscribe();
    await client.close();
    await Promise.all([app.close(), lockers.stop()]);
    await proxy.close();
    await server.stop();
  }
}, 60_000);
