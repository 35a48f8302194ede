import { Controller, Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClientProxyFactory, MessagePattern, Transport } from '@nestjs/microservices';
import { TypeOrmModule } from '@nestjs/typeorm';
import { lastValueFrom } from 'rxjs';
import { Locked, LockModule, memory } from 'nestjs-locked';
import { DataSource, type EntityManager } from 'typeorm';
import { freePorts } from '../../support/free-ports.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';
import { refusalOf } from '../../support/refusal-of.js';
import { startServer } from '../../support/servers/start-server.js';

@Injectable()
class Stock {
  @Locked('item')
  async sell(manager: EntityManager): Promise<void> {
    const [{ sold }] = await manager.query<[{ sold: number }]>('SELECT sold FROM items');
    await manager.query('UPDATE items SET sold = $1', [sold + 1]);
  }
}

@Controller()
class Sales {
  constructor(
    private readonly database: DataSource,
    private readonly stock: Stock,
  ) {}

  /** The lock is released before COMMIT, so concurrent sales would overwrite each other. */
  @MessagePattern('sell')
  async sell(): Promise<unknown> {
    try {
      await this.database.transaction((manager) => this.stock.sell(manager));
      return 'confirmed';
    } catch (error) {
      const { code, message } = error as Error & { code?: string };
      return { code, message };
    }
  }
}

let server: Awaited<ReturnType<typeof startServer>>;

beforeAll(async () => {
  server = await startServer('postgres');
}, 120_000);
afterAll(() => server.stop());

it('refuses a lock inside a plain transaction in a worker that has only started its microservices', async () => {
  @Module({
    imports: [LockModule.forRoot({ backend: memory() }), TypeOrmModule.forRoot({ type: 'postgres', url: server.url })],
    controllers: [Sales],
    providers: [Stock],
  })
  class AppModule {}

  const [port = 0] = await freePorts(1);
  const options = { host: '127.0.0.1', port };
  const client = ClientProxyFactory.create({ transport: Transport.TCP, options });
  const app = await NestFactory.create(AppModule, { logger: false, abortOnError: false });

  try {
    const database = app.get(DataSource);
    await database.query('CREATE TABLE items AS SELECT 0 AS sold');
    app.connectMicroservice({ transport: Transport.TCP, options });
    // NestJS 10 does not announce its microservices, so the manual prescribes this call.
    if (IS_NESTJS_10) await app.init();
    await app.startAllMicroservices();

    const replies = await Promise.all(Array.from({ length: 8 }, () => lastValueFrom(client.send('sell', {}))));
    expect(replies).toEqual(Array(8).fill(refusalOf('module-lock-in-transaction')));
    expect(await database.query('SELECT sold FROM items')).toEqual([{ sold: 0 }]);
  } finally {
    client.close();
    await app.close();
  }
});
