import { readdirSync, readFileSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { WakeFiles } from '../../../lib/backends/sql/sqlite/wake-files.js';
import { SQLITE_ENGINES } from '../../support/clients/sqlite-engines.js';
import { LockFile, acquireOrFail, createAcquireRequest } from '../../support/fixtures/sqlite-lock-file.js';

describe.each(SQLITE_ENGINES)('sqlite on %s: waking waiters', (engine) => {
  let file: LockFile;

  beforeEach(async () => {
    file = await LockFile.create({ engine });
  });

  afterEach(() => file.remove());

  it('lets a waiter go first after a release that finds its wait marker', async () => {
    const [releaser, other] = [file.open(), file.open()];
    let handoffs = 0;
    for (let round = 0; round < 40; round++) {
      const hold = await acquireOrFail(releaser);
      const next = other.freed?.('order', new AbortController().signal).then(() => acquireOrFail(other));
      while (file.count('wanted_until > 0') === 0) await sleep(1);
      await hold.release({ used: 1 });
      const again = await releaser.acquire(createAcquireRequest());
      if ('busy' in again) {
        handoffs++;
        await (await next)?.release({ used: 1 });
      } else {
        await again.release({ used: 1 });
        await next?.then((other) => other.release({ used: 1 })).catch(() => undefined);
      }
      file.execute('UPDATE nestjs_locked SET wanted_until = 0');
    }
    // Without the fairness delay, the releasing process would win every time.
    expect(handoffs).toBeGreaterThan(20);
  });

  it('skips the fairness delay if there is no waiter, or if the caller has aborted', async () => {
    const backend = file.open();
    const hold = await acquireOrFail(backend);
    await hold.release({ used: 1 });
    const uncontended = await runInSameIteration(() => acquireOrFail(backend));
    expect(uncontended.inTime).toBe(true);

    file.execute("UPDATE nestjs_locked SET wanted_until = unixepoch('subsec') * 1000 + 60000");
    await uncontended.result.release({ used: 1 });
    const contended = await runInSameIteration(() => acquireOrFail(backend, { signal: AbortSignal.abort() }));
    expect(contended.inTime).toBe(true);
  });

  it('keeps a wait marker when a lease expires, because no waiter was notified', async () => {
    const [releaser, other] = [file.open(), file.open()];
    await acquireOrFail(releaser, { leaseMs: 50 });
    file.execute("UPDATE nestjs_locked SET wanted_until = unixepoch('subsec') * 1000 + 60000");
    await sleep(60);
    await acquireOrFail(other);
    expect(file.count("wanted_until > unixepoch('subsec') * 1000 + 30000")).toBe(1);
  });
});

describe('sqlite: wake files', () => {
  let file: LockFile;
  let [listening, notifying]: WakeFiles[] = [];

  beforeEach(async () => {
    file = await LockFile.create();
    listening = new WakeFiles(`${file.path}-wake`);
    notifying = new WakeFiles(`${file.path}-wake`);
  });

  afterEach(async () => {
    listening?.close();
    notifying?.close();
    await file.remove();
  });

  it('wake only the waiters of the notified key', async () => {
    const woken: string[] = [];
    const listener = listening!.listen('other', () => woken.push('other'));
    for (let round = 0; round < 20; round++)
      await untilNotified('order', () => {
        notifying!.notify('order');
      });
    expect(woken).toEqual([]);
    listener.close();
  });

  it('use one watch for any number of waiters, and none without waiters', async () => {
    const before = countWatches();
    const listeners = Array.from({ length: 50 }, (_, i) => listening!.listen(`key ${i}`, () => undefined));
    expect(countWatches()).toBe(before + 1);
    for (const listener of listeners) listener.close();
    for (let tries = 0; tries < 100 && countWatches() > before; tries++) await sleep(20);
    expect(countWatches()).toBe(before);
  });

  it('are recreated after their folder is removed', async () => {
    await untilNotified('order', () => {
      notifying!.notify('order');
    });
    await untilNotified('order', () => rename(`${file.path}-wake`, `${file.path}-gone`));
    await untilNotified('order', () => {
      notifying!.notify('order');
    });
  });

  it('report when they are unavailable, so that waiters poll', () => {
    const unavailable = new WakeFiles(`${file.path}\0`);
    expect(unavailable.listen('order', () => undefined).isListening).toBe(false);
    expect(() => {
      unavailable.notify('order');
    }).not.toThrow();
    unavailable.close();
  });

  function untilNotified(key: string, notify: () => unknown): Promise<void> {
    return new Promise((resolve) => {
      const listener = listening!.listen(key, () => {
        listener.close();
        resolve();
      });
      expect(listener.isListening).toBe(true);
      void notify();
    });
  }
});

/** Counts the inotify watches of this process, as reported by the kernel. */
function countWatches(): number {
  const files = readdirSync('/proc/self/fdinfo').map((fd) => {
    try {
      return readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8');
    } catch {
      return '';
    }
  });
  return files.join('\n').split('inotify wd:').length - 1;
}

/** Checks whether the work finishes in the current event loop iteration, which means that it waited for no timer. */
async function runInSameIteration<T>(work: () => Promise<T>): Promise<{ result: T; inTime: boolean }> {
  let hasIterated = false;
  setImmediate(() => (hasIterated = true));
  const result = await work();
  return { result, inTime: !hasIterated };
}
