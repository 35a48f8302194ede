import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { flashSale, SALE_BOUND_MS } from '../support/processes/flash-sale.js';
import { startRedis } from '../support/servers/redis-server.js';
import { MAX_ATTEMPTS, retryOnStall, TimingFailure } from '../support/timing/retry-on-stall.js';
import { some } from '../support/rounds.js';
import { startSqlServer } from '../support/servers/sql-server.js';
import { ZookeeperServer } from '../support/servers/zookeeper-server.js';

const SMALL = ['--buyers', '300', '--stock', '30', '--workers', '2', '--json'];
/** Enough for every worker to sell some. */
const SOME_EACH = ['--buyers', '300', '--stock', '120', '--workers', '2', '--json'];

/** A shorter delay can neither end the shop's lease (2 s) nor exhaust a buyer's wait timeout (5 s). */
const FATAL_DELAY_MS = 1_000;

/** For what hangs: the sales, each with a bound of its own, and their servers. */
const BOUND_MS = MAX_ATTEMPTS * SALE_BOUND_MS + 60_000;

/** As options of the sale. */
const LOCK_STORES = {
  sqlite: () => Promise.resolve({ args: [], stop: () => Promise.resolve() }),
  redis: async () => {
    const server = await startRedis();
    return { args: ['--lock', server.url], stop: () => server.stop() };
  },
  zookeeper: async () => {
    const server = await ZookeeperServer.start();
    return { args: ['--lock', `${server.url}/shop?session=1s`], stop: () => server.stop() };
  },
};

describe('flash sale', () => {
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'flash-sale-spec-'));
  });

  afterAll(() => rm(folder, { recursive: true, force: true }));

  const sale = (...args: string[]) => flashSale(folder, args);

  const saleInTime = (...args: string[]) =>
    retryOnStall(async () => {
      const ended = await sale(...args);
      const [, locked] = ended.runs();
      const { sold = NaN, left = NaN, errors = NaN, staleWrites = [] } = locked ?? {};
      expect(locked).toMatchObject({ oversold: 0, duplicates: 0 });
      expect(sold + left).toBe(Number(args[args.indexOf('--stock') + 1]));
      expect(staleWrites).not.toContain('written');
      // The order of a stopped worker is expected to fail.
      const failed = errors - staleWrites.length;
      if (failed > 0) throw new TimingFailure(`${failed} orders failed with the lock`, { delayMs: FATAL_DELAY_MS });
      return ended;
    });

  it.each(some(['sqlite', 'postgres', 'mariadb'] as const))(
    'oversells without the lock, and sells exactly the stock with it: locks and orders in %s',
    async (engine) => {
      const server = engine === 'sqlite' ? undefined : await startSqlServer(engine);
      const stores = (url = server?.adminUrl) => (url ? ['--lock', url, '--database', url] : []);
      try {
        const { code, stdout, runs } = await saleInTime(...SMALL, ...stores());

        expect(Object.keys(JSON.parse(stdout) as object)).toEqual(['buyers', 'stock', 'workers', 'runs']);
        const [without, locked] = runs();
        expect(without?.mode).toBe('unlocked');
        expect(without?.oversold).toBeGreaterThan(0);
        expect(locked).toMatchObject({ mode: 'locked', sold: 30, oversold: 0, duplicates: 0, refused: 570, errors: 0 });
        expect(Object.keys(locked ?? {})).toEqual(
          'mode sold left oversold duplicates refused errors elapsedMs p50Ms p99Ms rps'.split(' '),
        );
        expect(code).toBe(0);
        expect(await readdir(folder)).toEqual([]);
      } finally {
        await server?.stop();
      }
    },
    BOUND_MS,
  );

  it.each(some(['redis', 'sqlite', 'zookeeper'] as const))(
    'keeps the books when a worker is killed in mid-sale: locks in %s',
    async (name) => {
      const store = await LOCK_STORES[name]();
      try {
        const { code, runs } = await sale(...SMALL, '--once', 'locked', '--kill', ...store.args);

        expect(runs()).toEqual([expect.objectContaining({ mode: 'locked', sold: 30, oversold: 0, duplicates: 0 })]);
        expect(code).toBe(0);
      } finally {
        await store.stop();
      }
    },
    BOUND_MS,
  );

  it(
    'refuses wrong credentials without showing them',
    async () => {
      const [redis, postgres] = await Promise.all([startRedis(), startSqlServer('postgres')]);
      try {
        for (const [option, url, said] of [
          ['--lock', redis.url, 'credentials'],
          ['--lock', postgres.adminUrl, 'credentials'],
          ['--database', postgres.adminUrl, 'cannot be opened'],
        ] as const) {
          const wrong = new URL(url);
          wrong.password = 'canary-secret';
          const refused = await sale(...SMALL, option, wrong.href);
          expect(refused).toMatchObject({ code: 2, stdout: '', stderr: expect.stringContaining(said) });
          expect(refused.stderr).not.toContain('canary');
        }
      } finally {
        await Promise.all([redis.stop(), postgres.stop()]);
      }
    },
    BOUND_MS,
  );

  it.each(some(['sqlite', 'postgres', 'mariadb'] as const))(
    'a worker that was stopped beyond its lease oversells without the guard, and is refused with it: orders in %s',
    async (engine) => {
      const server = engine === 'sqlite' ? undefined : await startSqlServer(engine);
      try {
        const { adminUrl } = server ?? {};
        const { code, runs } = await saleInTime(...SOME_EACH, '--pause', ...(adminUrl ? ['--database', adminUrl] : []));

        const [unguarded, locked] = runs();
        expect(unguarded).toMatchObject({ mode: 'unguarded', staleWrites: ['written'] });
        expect(unguarded?.oversold).toBeGreaterThan(0);
        expect(locked).toMatchObject({
          mode: 'locked',
          staleWrites: ['refused'],
          sold: 120,
          oversold: 0,
          duplicates: 0,
        });
        expect(code).toBe(0);
      } finally {
        await server?.stop();
      }
    },
    BOUND_MS,
  );

  it(
    'does not call a sale without the lock a success',
    async () => {
      const { code, stdout } = await sale('--buyers', '100', '--stock', '10', '--workers', '1', '--once', 'unlocked');

      expect(stdout).toMatch(/Without the lock: [\d,]+ items oversold/);
      expect(code).toBe(1);
    },
    BOUND_MS,
  );
});
