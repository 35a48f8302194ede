// Runs "Keep the order of nested locks" beside an old instance, which locks the wallet and then the order with redlock.
import { Injectable, Module, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Redis } from 'ioredis';
import { Locked, LockModule } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { CreateFences1767225600001 } from 'nestjs-locked/typeorm';
import Redlock, { ExecutionError } from 'redlock';
import { DataSource } from 'typeorm';
import { readCodeBlocks } from '../../support/manual.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { type SqlServer, startPostgres } from '../../support/servers/sql-server.js';
import { importCode, replacePassage } from './import-example.js';

const [EXAMPLE = ''] = await readCodeBlocks('docs/recipes/migrating.md', 'Keep the order of nested locks');
const OUTER_LOCK = /@Locked\('wallet:.*/;
const TIMEOUT_MS = 60_000;
/**
 * An array first tries all its keys at once, and gives them back if one is busy. That attempt and its cleanup may each
 * be sent twice, to load their script. Only afterwards does the call hold one key while it polls for the next.
 */
const MAX_REQUESTS_BEFORE_POLLING = 4;

@Injectable()
class Wallets {
  constructor(private readonly dataSource: DataSource) {}

  @Locked('wallet:<userId>', { transaction: true, maxHold: '30s' })
  async debit(userId: number, orderId: number): Promise<void> {
    await this.dataSource.query('INSERT INTO debits VALUES ($1, $2)', [userId, orderId]);
  }
}

interface Example {
  PaymentService: Type<{ pay(id: number, userId: number): Promise<void> }>;
  WalletService: Type;
}

let postgres: SqlServer;
let server: RedisServer;
let client: Redis;
const cleanups: (() => unknown)[] = [];

const query = (sql: string) => postgres.administer((send) => send(sql));

beforeAll(async () => {
  [postgres, server] = await Promise.all([startPostgres(), startRedis()]);
  client = new Redis(server.adminUrl);
  await query('CREATE TABLE debits (user_id int, order_id int)');
}, 120_000);

afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
  await query('DELETE FROM debits');
});

afterAll(async () => {
  await client.quit();
  await Promise.all([postgres.stop(), server.stop()]);
});

async function startNewInstance(code: string) {
  const { PaymentService, WalletService } = await importCode<Example>(`
    import { Injectable } from '@nestjs/common';
    import { Locked } from 'nestjs-locked';
    export class WalletService {}
    ${code}`);

  @Module({
    imports: [
      TypeOrmModule.forRoot({
        type: 'postgres',
        url: postgres.adminUrl,
        migrations: [CreateFences1767225600001],
        migrationsRun: true,
      }),
      LockModule.forRoot({
        backend: redis({ url: server.adminUrl, prefix: '', compat: 'redlock' }),
      }),
    ],
    providers: [PaymentService, { provide: WalletService, useClass: Wallets }],
  })
  class AppModule {}

  const app = await NestFactory.createApplicationContext(AppModule, { logger: ['error', 'warn'], abortOnError: false });
  cleanups.push(() => app.close());
  return app.get(PaymentService);
}

/** Sends a payment to the new instance while the old one is between its two locks. Returns the outcomes of both. */
async function clickTwice(code: string) {
  const payments = await startNewInstance(code);
  const redlock = new Redlock([client], { retryCount: 10, retryDelay: 200, retryJitter: 100 });
  const wallet = await redlock.acquire(['wallet:1'], TIMEOUT_MS);
  const monitor = await client.monitor();
  cleanups.push(() => monitor.disconnect());
  const walletPolled = new Promise<void>((resolve) => {
    let requests = 0;
    monitor.on('monitor', (_time: string, args: string[], source: string) => {
      if (source !== 'lua' && args.includes('wallet:1') && ++requests > MAX_REQUESTS_BEFORE_POLLING) resolve();
    });
  });

  const finishOld = async () => {
    await walletPolled;
    try {
      await redlock.using(['order:7'], TIMEOUT_MS, () => Promise.resolve());
    } finally {
      await redlock.release(wallet, { retryCount: 0 });
    }
  };
  const [onOld, onNew] = await Promise.allSettled([finishOld(), payments.pay(7, 1)]);
  return { onOld, onNew };
}

it(
  'serves a double click on both instances',
  async () => {
    expect(await clickTwice(EXAMPLE)).toMatchObject({ onOld: { status: 'fulfilled' }, onNew: { status: 'fulfilled' } });
    expect(await query('SELECT * FROM debits')).toEqual([{ user_id: 1, order_id: 7 }]);
  },
  TIMEOUT_MS,
);

it(
  'deadlocks with the array alone, until the old instance gives up',
  async () => {
    expect(await clickTwice(replacePassage(EXAMPLE, OUTER_LOCK, ''))).toMatchObject({
      onOld: { status: 'rejected', reason: expect.any(ExecutionError) },
      onNew: { status: 'fulfilled' },
    });
  },
  TIMEOUT_MS,
);

it(
  "fails a payment whose transaction lacks the joined method's key, and names that key",
  async () => {
    const arrayAlone = replacePassage(EXAMPLE, OUTER_LOCK, '');
    const payments = await startNewInstance(replacePassage(arrayAlone, ", 'wallet:<userId>']", ']'));

    await expect(payments.pay(7, 1)).rejects.toMatchObject({
      name: 'LockUsageError',
      message: expect.stringContaining('wallet:1'),
    });
    expect(await query('SELECT * FROM debits')).toEqual([]);
  },
  TIMEOUT_MS,
);
