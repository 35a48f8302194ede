import { Module, type OnApplicationShutdown } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Redis } from 'ioredis';
import { Locked, Locker, LockModule, LockService } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { RedisKeyspace } from '../../support/servers/redis-keyspace.js';
import { type Server, startServer } from '../../support/servers/start-server.js';

let server: Server;
let keyspace: RedisKeyspace;

beforeAll(async () => {
  server = await startServer('redis');
  keyspace = await RedisKeyspace.create(server.url);
});
afterAll(async () => {
  await keyspace.remove();
  await server.stop();
});

class Client extends Redis implements OnApplicationShutdown {
  onApplicationShutdown(): void {
    this.disconnect();
  }
}

class Stock {
  @Locked('stock')
  async count(): Promise<void> {}
}

it("releases a lease at shutdown if the module of the application's client has a locked service", async () => {
  @Module({ providers: [{ provide: Client, useFactory: () => new Client(server.url) }, Stock], exports: [Client] })
  class ClientModule {}

  const locks = LockModule.forRootAsync({
    imports: [ClientModule],
    inject: [Client],
    useFactory: (client: Client) => ({
      backend: redis({ client, prefix: keyspace.options.prefix }),
      shutdown: { drain: 0 },
    }),
  });
  @Module({ imports: [locks] })
  class AppModule {}

  const app = await NestFactory.createApplicationContext(AppModule, { logger: false, abortOnError: false });
  const lease = await app.get(LockService).acquire('order', { lease: '1m' });
  lease.signal.addEventListener('abort', () => void lease.release());
  await app.close();

  const other = new Locker(redis(keyspace.options));
  try {
    expect(await other.using('order', { wait: 0, onBusy: 'skip' }, () => 'free')).toBe('free');
  } finally {
    await other.close();
  }
});
