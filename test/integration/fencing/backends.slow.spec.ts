import { join } from 'node:path';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import type { DataSource } from 'typeorm';
import { memory } from '../../../lib/backends/memory/index.js';
import { redis } from '../../../lib/backends/redis/index.js';
import { sqlite } from '../../../lib/backends/sql/sqlite/index.js';
import { fencedTransaction } from '../../../lib/backends/typeorm/index.js';
import { Locker, LockUsageError, StaleTokenError } from '../../../lib/core/index.js';
import { type FenceExecutor, guard, parseFencingToken, resetFence } from '../../../lib/fencing/index.js';
import { FencingFixture, sell, readSold, createStock, FIXTURE_ENGINES } from '../../support/fencing/fencing.fixture.js';
import { POINTER_TO_MOVE, readResetOfAllFences } from '../../support/fencing/reset-all-fences.js';
import { RedisKeyspace } from '../../support/servers/redis-keyspace.js';
import { type Server, startServer } from '../../support/servers/start-server.js';

describe('fencing with leases from different backends', () => {
  let server: Server;
  let keyspace: RedisKeyspace;
  let folder: string;
  let lockers: Readonly<Record<'memory' | 'sqlite' | 'redis', Locker>>;

  beforeAll(async () => {
    server = await startServer('redis');
    keyspace = await RedisKeyspace.create(server.url);
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-backends-'));
    lockers = {
      memory: new Locker(memory({ singleProcess: true })),
      sqlite: new Locker(sqlite({ file: join(folder, 'locks.db') })),
      redis: new Locker(redis(keyspace.options)),
    };
  }, 120_000);

  afterAll(async () => {
    for (const locker of Object.values(lockers)) await locker.close();
    await keyspace.remove();
    await server.stop();
    await rm(folder, { recursive: true });
  });

  describe.each(FIXTURE_ENGINES)('on %s', (engine) => {
    let fixture: FencingFixture;
    let dataSource: DataSource;
    let execute: FenceExecutor;

    const guardInTransaction = (fence: Parameters<typeof guard>[0]) =>
      dataSource.transaction(({ queryRunner }) =>
        guard(fence, async (sql, params) => (await queryRunner!.query(sql, [...params], true)).affected ?? 0, {
          engine,
        }),
      );

    beforeAll(async () => {
      fixture = await FencingFixture.start(engine);
      dataSource = await fixture.open();
      execute = async (sql, params) => {
        const runner = dataSource.createQueryRunner();
        try {
          return (await runner.query(sql, [...params], true)).affected ?? 0;
        } finally {
          await runner.release();
        }
      };
    }, 120_000);

    afterAll(() => fixture.stop());

    it.each(['memory', 'sqlite', 'redis'] as const)('accepts leases from %s', async (kind) => {
      const { id, key } = await createStock(dataSource);
      for (let i = 0; i < 3; i++) {
        await lockers[kind].using(key, (lease) => fencedTransaction(dataSource, lease, sell(id)));
      }
      const earlier = await lockers[kind].acquire(key);
      await earlier.release();
      await lockers[kind].using(key, (lease) => fencedTransaction(dataSource, lease, sell(id)));
      const staleToken = parseFencingToken(JSON.stringify(earlier));
      expect(staleToken).toEqual({ storeKey: key, token: earlier.token, backend: kind });
      await expect(guardInTransaction(staleToken)).rejects.toThrow(StaleTokenError);
      expect(await readSold(dataSource, id)).toBe(4);
    });

    it('moves a fence to another backend with one resetFence() call', async () => {
      const { id, key } = await createStock(dataSource);
      const old = await lockers.memory.acquire(key);
      const next = await lockers.redis.acquire(key);
      await fencedTransaction(dataSource, old, sell(id));
      await expect(fencedTransaction(dataSource, next, sell(id))).rejects.toThrow(LockUsageError);
      await expect(fencedTransaction(dataSource, next, sell(id))).rejects.toThrow(
        /different kind of backend.*resetFence/,
      );
      await expect(guardInTransaction(next)).rejects.toThrow(LockUsageError);
      await resetFence(key, 'redis', execute, { engine });
      await expect(fencedTransaction(dataSource, old, sell(id))).rejects.toThrow(LockUsageError);
      await fencedTransaction(dataSource, next, sell(id));
      expect(await readSold(dataSource, id)).toBe(2);
      await old.release();
      await next.release();
    });

    it('moves all fences to another backend with the statement to which the error points', async () => {
      const stocks = [await createStock(dataSource), await createStock(dataSource)];
      const sellOn = (locker: Locker, { id, key }: (typeof stocks)[number]) =>
        locker.using(key, (lease) => fencedTransaction(dataSource, lease, sell(id)));

      for (const stock of stocks) {
        await sellOn(lockers.redis, stock);
        await expect(sellOn(lockers.sqlite, stock)).rejects.toThrow(POINTER_TO_MOVE);
      }

      const [statement = ''] = await readResetOfAllFences();
      await dataSource.query(statement.replace("'postgres'", "'sqlite'"));

      for (const stock of stocks) {
        await sellOn(lockers.sqlite, stock);
        expect(await readSold(dataSource, stock.id)).toBe(2);
      }
    });

    it('can reset a fence that does not exist yet, and accepts smaller tokens after a reset', async () => {
      const { key } = await createStock(dataSource);
      await resetFence(key, 'redis', execute, { engine });
      const token = (value: bigint): { storeKey: string; token: bigint; backend: string } => ({
        storeKey: key,
        token: value,
        backend: 'redis',
      });
      await guardInTransaction(token(1_000n));
      await expect(guardInTransaction(token(999n))).rejects.toThrow(StaleTokenError);
      await resetFence(key, 'redis', execute, { engine });
      await guardInTransaction(token(999n));
    });

    it('compares tokens exactly up to 2^63', async () => {
      const { key } = await createStock(dataSource);
      const token = (value: bigint): { storeKey: string; token: bigint; backend: string } => ({
        storeKey: key,
        token: value,
        backend: 'zookeeper',
      });
      const largest = 2n ** 63n - 1n;
      await guardInTransaction(token(largest - 1n));
      await expect(guardInTransaction(token(largest - 2n))).rejects.toThrow(StaleTokenError);
      await guardInTransaction(token(largest - 1n));
      await guardInTransaction(token(largest));
      await expect(guardInTransaction(token(largest - 1n))).rejects.toThrow(StaleTokenError);
    });

    it('compares keys byte by byte', async () => {
      const { key } = await createStock(dataSource);
      const keys = ['é', 'e\u0301', 'E', 'e', 'e ', 'ß', 'ss', '😀', "'--", '%', '\\'].map(
        (suffix) => `${key}:${suffix}`,
      );
      const token = (storeKey: string, value: bigint) => ({ storeKey, token: value, backend: 'redis' });
      for (const [i, fenceKey] of keys.entries()) await guardInTransaction(token(fenceKey, 100n + BigInt(i)));
      for (const [i, fenceKey] of keys.entries()) {
        await guardInTransaction(token(fenceKey, 100n + BigInt(i)));
        await expect(guardInTransaction(token(fenceKey, 99n + BigInt(i)))).rejects.toThrow(StaleTokenError);
      }
    });
  });
});
