import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { LockFile, acquireOrFail, createAcquireRequest } from '../../support/fixtures/sqlite-lock-file.js';
import { now, periodSince } from '../../support/timing/period.js';
import { retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { DEFAULT_SQLITE_DRIVER, SQLITE_ENGINES } from '../../support/clients/sqlite-engines.js';

const HOLD_MS = 300;

/** Another program, which takes SQLite's only write lock, reports that, and commits when it receives a message. */
const WRITER = `
  const database = new (require('${DEFAULT_SQLITE_DRIVER}'))(process.argv[1], { timeout: 0 });
  database.exec('BEGIN IMMEDIATE');
  process.send('writing');
  process.once('message', () => { database.exec('COMMIT'); process.disconnect(); });
`;

/**
 * The drivers wait synchronously, so the backend must wait for other writers itself, without blocking the event loop.
 */
describe.each(SQLITE_ENGINES)('F52: sqlite on %s: another program keeps the file locked', (engine) => {
  let file: LockFile;
  let writer: ChildProcess | undefined;

  beforeEach(async () => {
    file = await LockFile.create({ engine });
    await file.open().ping();
  });

  afterEach(async () => {
    writer?.kill('SIGKILL');
    await file.remove();
  });

  async function startWriting(): Promise<void> {
    writer = spawn(process.execPath, ['-e', WRITER, file.path], { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    await once(writer, 'message');
  }

  it('every operation waits for the write lock without blocking the event loop', async () => {
    await retryOnStall(async () => {
      // A retry needs a file without the locks of the previous attempt.
      await file.remove();
      file = await LockFile.create({ engine });
      await file.open().ping();
      await expectResponsiveEventLoop();
    });
  });

  /** Checks the longest event loop delay while every kind of operation waits. */
  async function expectResponsiveEventLoop(): Promise<void> {
    const backend = file.open();
    const [renewed, released, abandoned] = [
      await acquireOrFail(backend, { key: 'renewed' }),
      await acquireOrFail(backend, { key: 'released' }),
      await acquireOrFail(backend, { key: 'abandoned', owner: 'lost' }),
    ];
    expect(abandoned.count).toBe(1);
    const { delayMs: baselineMs } = await withSchedulerDelay(() => sleep(HOLD_MS));
    await startWriting();
    const settled: string[] = [];
    const track = <T>(name: string, work: Promise<T>): Promise<T> => work.finally(() => settled.push(name));
    const startedAt = now();
    const { result, delayMs } = await withSchedulerDelay(async () => {
      const operations = Promise.all([
        track('acquire', acquireOrFail(backend)),
        track('renew', renewed.renew!(60_000)),
        track('release', released.release({ used: 1 })),
        track('abandon', backend.abandon('abandoned', 'lost')),
        track('open', file.open().ping()),
      ]);
      await sleep(HOLD_MS);
      // A writer does not block reads.
      expect(settled).toEqual(['open']);
      writer?.send('commit');
      return await operations;
    });
    expect(result[0].first).toBeGreaterThan(0n);
    expect(result[1]).toBeGreaterThan(performance.now());
    expect(result[2]).toBe(true);
    expect(file.count("name = 'abandoned' AND owner IS NULL")).toBe(1);
    // SQLite's own busy timeout would have blocked the event loop for all of HOLD_MS.
    const limitMs = 5 + 5 * baselineMs;
    if (delayMs < limitMs) return;
    const message = `A turn of the event loop took ${Math.round(delayMs)} ms, and the limit is ${Math.round(limitMs)} ms`;
    throw new TimingFailure(message, {
      delayMs: delayMs - limitMs,
      during: [periodSince(startedAt)],
      withinMs: delayMs,
    });
  }

  it('fails with a transient, not-applied error if the file stays locked for too long', async () => {
    const backend = file.open();
    const hold = await acquireOrFail(backend, { key: 'held' });
    await startWriting();
    const expected = { code: 'LOCK_BACKEND', outcome: 'not-applied', transient: true };
    const renewal = hold.renew!(600);
    const refused = backend.acquire(createAcquireRequest());
    await expect(renewal).rejects.toMatchObject({ ...expected, key: 'held' });
    await expect(refused).rejects.toMatchObject({ ...expected, key: 'order', message: expect.stringMatching(/busy/) });
    writer?.send('commit');
    await hold.release({ used: 1 });
    expect(file.count("name = 'order'")).toBe(0);
  });

  it('waits for the write lock while initialising a new file', async () => {
    const fresh = await LockFile.create({ engine });
    fresh.execute('CREATE TABLE theirs (x)');
    const [backend, path] = [fresh.open(), fresh.path];
    writer = spawn(process.execPath, ['-e', WRITER, path], { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    await once(writer, 'message');
    const opened = backend.ping();
    setTimeout(() => writer?.send('commit'), HOLD_MS);
    await expect(opened).resolves.toBeUndefined();
    await acquireOrFail(backend);
    await fresh.remove();
  });
});
