import type { Server } from 'node:http';
import { Controller, type INestApplication, Module, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Locked, LockModule } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { captureWarnings } from '../../support/capture-warnings.js';
import { Gate } from '../../support/gate.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { startServer } from '../../support/servers/start-server.js';

captureWarnings();
const publishing = new Gate();

@Controller()
class Orders {
  constructor(private readonly events: EventEmitter2) {}

  @Post()
  async sell(): Promise<string> {
    publishing.open();
    await this.events.emitAsync('sold');
    return 'sold';
  }

  @OnEvent('sold')
  @Locked('stock')
  async onSold(): Promise<void> {
    await Promise.resolve();
  }
}

it('app.close() ends although a request awaits emitAsync() while Redis is unreachable', async () => {
  const server = await startServer('redis');
  const proxy = await TcpProxy.start(server.url);
  // The event itself would wait for the whole default of 10 s.
  const options = { backend: redis({ url: proxy.url }), shutdown: { drain: 100 } };

  @Module({ imports: [LockModule.forRoot(options), EventEmitterModule.forRoot()], controllers: [Orders] })
  class AppModule {}

  try {
    const app = await NestFactory.create<INestApplication<Server>>(AppModule, { logger: false });
    await app.listen(0, '127.0.0.1');
    await proxy.close();
    const response = fetch(await app.getUrl(), { method: 'POST', headers: { connection: 'close' } });
    await publishing.opened;

    await app.close();

    expect(await (await response).text()).toBe('sold');
  } finally {
    await server.stop();
  }
}, 30_000);
