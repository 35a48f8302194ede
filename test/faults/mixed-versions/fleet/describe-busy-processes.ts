import { pollUntil } from '../../../support/timing/poll-until.js';
import { DIRECTIONS, type Fleet } from './fleet.js';
import type { Worker } from './worker.js';

const createKeys = (prefix: string, count: number) => Array.from({ length: count }, (_, index) => `${prefix}${index}`);

/** Acquires the keys in order, and returns their tokens. */
async function acquireEach(worker: Worker, keys: readonly string[]): Promise<Map<string, string>> {
  const tokens = new Map<string, string>();
  for (const key of keys) tokens.set(key, await worker.call('acquire', key, {}));
  return tokens;
}

/** Returns the keys whose leases were no longer held. */
async function releaseEach(worker: Worker, keys: readonly string[]): Promise<string[]> {
  const lost: string[] = [];
  for (const key of keys) if (!(await worker.call('release', key))) lost.push(key);
  return lost;
}

const untilNamed = (observer: Worker, key: string): Promise<void> =>
  pollUntil(`the holder of ${key} is named`, async () => (await observer.call('inspect', key)).holders.length > 0);

/** Defines the tests of processes with more locks than a heartbeat slot can list. */
export function describeBusyProcesses(fleet: Fleet): void {
  describe('a busy process', () => {
    it('has its newest lock listed with its waiter and revoked, while another process is as busy', async () => {
      const [holder, waiter] = fleet.of('present');
      const [ofHolder, ofWaiter] = [createKeys('incident:a', 200), createKeys('incident:b', 200)];
      const key = 'incident:order';
      await Promise.all([acquireEach(holder, [...ofHolder, key]), acquireEach(waiter, ofWaiter)]);
      const grant = waiter.call('acquire', key, {});
      // If the test fails before it awaits this grant, the rejection must not affect other tests.
      grant.catch(() => undefined);
      await Promise.all([untilNamed(waiter, key), untilNamed(holder, 'incident:b199')]);
      await pollUntil('the waiter is visible', async () => (await holder.call('inspect', key)).waiting === 1);

      const { locks, totals } = await waiter.call('list', { prefix: 'incident:', limit: 1 });
      expect(locks).toMatchObject([{ key, holders: [{ pid: holder.pid }], waiters: [{ pid: waiter.pid }] }]);
      expect(totals).toMatchObject({ keys: 401, held: 401, waiting: 1, omitted: 400 });

      const { outcome } = await waiter.call('revoke', key, { id: locks[0]?.holders[0]?.id, reason: 'It hangs.' });
      expect([outcome, await releaseEach(holder, [key, ...ofHolder])]).toEqual(['revoked', [key]]);
      await grant;
      expect(await releaseEach(waiter, [key, ...ofWaiter])).toEqual([]);
    }, 60_000);

    it.each([
      [20, 20, 'present'],
      [20, 20, 'released'],
      [200, 250, 'present'],
    ] as const)(
      'has %i of %i locks revoked concurrently if it is a %s process',
      async (count, held, version) => {
        const holder = fleet.of(version)[0];
        const operators = fleet.of('present').filter((worker) => worker !== holder);
        const keys = createKeys(`many-${version}-${count}:`, held);
        const tokens = await acquireEach(holder, keys);
        for (const operator of operators) await untilNamed(operator, keys.at(-1)!);

        const chosen = keys.slice(-count);
        const results = await Promise.all(
          chosen.map((key, index) =>
            operators[index % operators.length]!.call('revoke', key, { token: tokens.get(key), reason: 'It hangs.' }),
          ),
        );
        expect(new Set(results.map(({ outcome }) => outcome))).toEqual(new Set(['revoked']));
        expect(await releaseEach(holder, keys)).toEqual(chosen);
      },
      60_000,
    );

    it.each(DIRECTIONS)(
      'lets a %s process list all locks of a %s process, and revoke the oldest and the newest',
      async (first, second) => {
        const [[observer], [holder]] = [fleet.of(first), fleet.of(second)];
        const prefix = `paged-${first}:`;
        const keys = createKeys(prefix, 200);
        await acquireEach(holder, keys);
        await untilNamed(observer, keys.at(-1)!);

        const { locks, gaps } = await observer.call('list', { prefix });
        expect([locks.length, gaps]).toEqual([200, []]);

        const chosen = [keys[0]!, keys.at(-1)!];
        for (const key of chosen) {
          const id = locks.find((lock) => lock.key === key)?.holders[0]?.id;
          expect(await observer.call('revoke', key, { id, reason: 'It hangs.' })).toMatchObject({ outcome: 'revoked' });
        }
        expect(await releaseEach(holder, keys)).toEqual(chosen);
      },
      60_000,
    );
  });
}
