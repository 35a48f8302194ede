// Additions to `nestjs-locked`, and `clsTransactions()`.
import 'reflect-metadata';
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { Controller, Get, Injectable, Module, SetMetadata } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClsPluginTransactional, TransactionHost } from '@nestjs-cls/transactional';
import { TransactionalAdapterDrizzleOrm } from '@nestjs-cls/transactional-adapter-drizzle-orm';
import { Registry } from '@prometheus-io/client';
import { drizzle } from 'drizzle-orm/node-postgres';
import { ClsModule } from 'nestjs-cls';
import {
  type Claim,
  type ClaimOptions,
  type ClaimResult,
  composeLocked,
  currentLeases,
  type HttpLockError,
  Locked,
  type LockedOptions,
  lockErrorToHttp,
  LockLostError,
  LockModule,
  type LockModuleOptions,
  LockService,
  LockTimeoutError,
  type OnUnavailable,
  type UnavailableOption,
  UseLock,
} from 'nestjs-locked';
import { clsTransactions, drizzleTransactions, pgTransactions } from 'nestjs-locked/fencing';
import { LockPrometheusModule } from 'nestjs-locked/prom-client';
import { Pool } from 'pg';
import { createUnavailableBackend } from './unavailable-backend.js';

const DOWN = { backend: 'down', wait: 0 };
const skip: UnavailableOption<'skip'> = { onUnavailable: 'skip' };
const skipOptions: LockedOptions<'throw', [], never, [], 'skip'> = { ...DOWN, ...skip };
const getPlaceholder = ((_error, id) => `/placeholders/${id}.png`) satisfies OnUnavailable<[id: string]>;

@Injectable()
class Shop {
  @Locked(['account:<from>', 'account:<to>'])
  async transfer(from: number, to: number): Promise<string[]> {
    ok(from !== to);
    return currentLeases().leases.map(({ key }) => key);
  }

  @Locked('thumbnail:<id>', { ...DOWN, onUnavailable: getPlaceholder })
  async render(id: string): Promise<string> {
    return `/thumbnails/${id}.png`;
  }

  @composeLocked(Locked('report', skipOptions), SetMetadata('role', 'admin'))
  async report(): Promise<string | undefined> {
    return 'report';
  }

  @Locked('order', { reentrant: true, wait: 0 })
  async join(): Promise<void> {}

  @Locked('order', { wait: '20ms' })
  async wait(): Promise<void> {}
}

@Controller()
class ShopController {
  @Get('prices')
  @UseLock(() => 'prices', { ...DOWN, onUnavailable: (error, context) => `${error.code} ${context.getType()}` })
  async getPrices(): Promise<string> {
    return 'prices';
  }
}

@Module({})
class AppModule {}

export async function useNest(folder: string): Promise<void> {
  // No method has a transaction, so the pool never connects.
  const pool = new Pool({ host: folder });
  const db = drizzle({ client: pool });
  const registry = new Registry();
  const adapter = new TransactionalAdapterDrizzleOrm({ drizzleInstanceToken: 'db' });
  @Module({ providers: [{ provide: 'db', useValue: db }], exports: ['db'] })
  class DatabaseModule {}

  const useFactory = (txHost: TransactionHost): LockModuleOptions => ({
    backends: { default: 'memory:?singleProcess=true', down: createUnavailableBackend() },
    ...{ reentrant: false, mysqlIdleTimeout: true },
    transactions: {
      default: clsTransactions(txHost),
      explicit: clsTransactions(txHost, drizzleTransactions(db)),
      ledger: pgTransactions(pool),
    },
  });
  ({ transactions: pgTransactions(pool) }) satisfies LockModuleOptions;
  const imports = [
    ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ imports: [DatabaseModule], adapter })] }),
    LockModule.forRootAsync({ names: ['down'], inject: [TransactionHost], useFactory }),
    LockPrometheusModule.forRoot({ registry }),
  ];
  const root = { module: AppModule, imports, providers: [Shop], controllers: [ShopController] };
  const app = await NestFactory.create(root, { logger: false, abortOnError: false });
  await app.listen(0, '127.0.0.1');
  const [shop, locks] = [app.get(Shop), app.get(LockService)];

  deepEqual((await shop.transfer(1, 2)).sort(), ['account:1', 'account:2']);
  equal(await shop.render('7'), '/placeholders/7.png');
  equal(await shop.report(), undefined);
  equal(await (await fetch(`${await app.getUrl()}/prices`)).text(), 'LOCK_BACKEND http');
  await locks.using('order', async () => {
    await shop.join();
    await rejects(shop.wait(), LockTimeoutError);
  });
  await useClaims(locks);
  const response: HttpLockError = lockErrorToHttp(new LockLostError('expired', { completed: true }));
  equal(response.body.completed, true);
  match(await registry.metrics(), /^nestjs_locked_calls_total\{/m);
  await app.close();
  await pool.end();
}

async function useClaims(locks: LockService): Promise<void> {
  const options: ClaimOptions = { owner: 'checkout 1', ttl: '15m' };
  const result: ClaimResult = await locks.claim('cart:1', options);
  ok(result.claimed);
  const claim: Claim | undefined = await locks.getClaim('cart:1');
  deepEqual(claim, result.claim);
  deepEqual(await locks.getClaims(['cart:1']), [claim]);
  equal(await locks.releaseClaim('cart:1', options.owner), true);
}
