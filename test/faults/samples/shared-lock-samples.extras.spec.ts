import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import type { LimitRun } from '../../../sample-app/demos/limit/report.js';
import type { SyncRun } from '../../../sample-app/demos/sync/report.js';
import { flashSale as npmStart, SALE_TIMEOUT_MS } from '../../support/processes/flash-sale.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { SALE_BACKENDS, type SaleBackendKind } from './sale.backends.js';

const REQUESTS = 200;

const TEST_TIMEOUT_MS = SALE_TIMEOUT_MS + 60_000;

/** The first entry passes no options, so the demo uses temporary SQLite files. */
const BACKENDS: readonly (Pick<SaleBackendKind, 'name'> & Partial<SaleBackendKind>)[] = [
  { name: 'files' },
  ...SALE_BACKENDS,
];

describe('the read-write lock and semaphore demos', () => {
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'shared-lock-samples-spec-'));
  });

  afterAll(() => rm(folder, { recursive: true, force: true }));

  /** Runs a demo and returns its two runs. If the demo fails, the assertion shows its output. */
  async function runDemo<Run>(...args: readonly string[]): Promise<[unlocked: Run, locked: Run]> {
    const { code, stdout, stderr } = await npmStart(folder, [...args, '--requests', String(REQUESTS), '--json']);
    expect(code === 0 ? '' : stdout + stderr).toBe('');
    // The samples use a lease of 10 s, which outlasts the pauses of a busy machine.
    expect(stderr).not.toContain('LOCK_LOST');
    return (JSON.parse(stdout) as { runs: [Run, Run] }).runs;
  }

  async function withBackend(
    start: SaleBackendKind['start'] | undefined,
    check: (lock: string[], database: string[]) => Promise<void>,
  ): Promise<void> {
    const backendFolder = await mkdtemp(join(folder, 'backend-'));
    const backend = await start?.(backendFolder);
    try {
      // These demos kill no process, so ZooKeeper needs no short session.
      const lock = backend ? ['--lock', backend.lock.replace('session=1s', 'session=10s')] : [];
      await check(lock, backend ? ['--database', backend.database.url] : []);
    } finally {
      await backend?.server?.stop();
      await rm(backendFolder, { recursive: true });
    }
    expect(await readdir(folder)).toEqual([]);
  }

  it.each(firstInQuickRun(BACKENDS))(
    'sync: reads run concurrently, and are torn only without the lock: $name',
    ({ start }) =>
      withBackend(start, async (lock, database) => {
        const [unlocked, locked] = await runDemo<SyncRun>('sync', ...lock, ...database);

        expect(unlocked.torn).toBeGreaterThan(0);
        expect(locked).toMatchObject({ reads: REQUESTS, torn: 0, errors: 0 });
        expect(locked.readersAtOnce).toBeGreaterThan(1);
        expect(locked.rebuilds).toBeGreaterThan(0);
      }),
    TEST_TIMEOUT_MS,
  );

  it.each(firstInQuickRun(BACKENDS))(
    'limit: the partner refuses requests only without the lock, and the semaphore uses all five permits: $name',
    ({ start }) =>
      withBackend(start, async (lock) => {
        const [unlocked, locked] = await runDemo<LimitRun>('limit', ...lock);

        expect(unlocked.refused).toBeGreaterThan(0);
        expect(locked).toMatchObject({ requests: REQUESTS, refused: 0, answeredAtOnce: 5, errors: 0 });
      }),
    TEST_TIMEOUT_MS,
  );
});
