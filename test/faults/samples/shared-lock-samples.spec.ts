import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import type { LimitRun } from '../../../sample-app/demos/limit/report.js';
import type { SyncRun } from '../../../sample-app/demos/sync/report.js';
import { flashSale as npmStart, SALE_BOUND_MS } from '../../support/processes/flash-sale.js';
import { some } from '../../support/rounds.js';
import { SALE_STORES, type SaleStoreKind } from './sale.stores.js';

const REQUESTS = 200;

const BOUND_MS = SALE_BOUND_MS + 60_000;

/** The first one is what who gives no option gets: files that are thrown away. */
const STORES: readonly (Pick<SaleStoreKind, 'name'> & Partial<SaleStoreKind>)[] = [{ name: 'files' }, ...SALE_STORES];

describe('npm start, where several have a key at once', () => {
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'sharing-samples-spec-'));
  });

  afterAll(() => rm(folder, { recursive: true, force: true }));

  /** @returns what it told; a failure shows all that it said */
  async function runsOf<Run>(...args: readonly string[]): Promise<[unlocked: Run, locked: Run]> {
    const { code, stdout, stderr } = await npmStart(folder, [...args, '--requests', String(REQUESTS), '--json']);
    expect(code === 0 ? '' : stdout + stderr).toBe('');
    // The samples use a lease of 10 s, which outlasts the pauses of a busy machine.
    expect(stderr).not.toContain('LOCK_LOST');
    return (JSON.parse(stdout) as { runs: [Run, Run] }).runs;
  }

  async function onStore(
    start: SaleStoreKind['start'] | undefined,
    show: (lock: string[], database: string[]) => Promise<void>,
  ): Promise<void> {
    const own = await mkdtemp(join(folder, 'stores-'));
    const store = await start?.(own);
    try {
      // Nobody dies here, so no session need be short.
      const lock = store ? ['--lock', store.lock.replace('session=1s', 'session=10s')] : [];
      await show(lock, store ? ['--database', store.database.url] : []);
    } finally {
      await store?.server?.stop();
      await rm(own, { recursive: true });
    }
    expect(await readdir(folder)).toEqual([]);
  }

  it.each(some(STORES))(
    'sync: readers read together, and what they get is torn only without the lock: $name',
    ({ start }) =>
      onStore(start, async (lock, database) => {
        const [unlocked, locked] = await runsOf<SyncRun>('sync', ...lock, ...database);

        expect(unlocked.torn).toBeGreaterThan(0);
        expect(locked).toMatchObject({ reads: REQUESTS, torn: 0, errors: 0 });
        expect(locked.readersAtOnce).toBeGreaterThan(1);
        expect(locked.rebuilds).toBeGreaterThan(0);
      }),
    BOUND_MS,
  );

  it.each(some(STORES))(
    'limit: the partner refuses requests only without the lock, and answers five at once with it: $name',
    ({ start }) =>
      onStore(start, async (lock) => {
        const [unlocked, locked] = await runsOf<LimitRun>('limit', ...lock);

        expect(unlocked.refused).toBeGreaterThan(0);
        expect(locked).toMatchObject({ requests: REQUESTS, refused: 0, answeredAtOnce: 5, errors: 0 });
      }),
    BOUND_MS,
  );
});
