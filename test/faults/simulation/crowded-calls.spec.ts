/* Many processes with the default options on a healthy imitation store, in virtual time. */
import type { LockError } from '../../../lib/core/index.js';
import { firstInQuickRun, SEED } from '../../support/rounds.js';
import { Fleet } from './fleet.js';

let fleet: Fleet;
/** How each call has ended: `ran`, or the code of its error. */
let outcomes: string[];

beforeEach(() => {
  fleet = new Fleet(SEED);
  outcomes = [];
});

async function record(call: Promise<unknown>): Promise<void> {
  outcomes.push(
    await call.then(
      () => 'ran',
      (error: unknown) => (error as LockError).code,
    ),
  );
}

const work = (): Promise<void> => fleet.sleep(5);
const countRuns = (): number => outcomes.filter((outcome) => outcome === 'ran').length;
const getFailures = (): string[] => outcomes.filter((outcome) => !['ran', 'LOCK_TIMEOUT'].includes(outcome));

// About 50 calls run with heartbeats, and about 85 without them.
it.each([
  { options: {}, minRuns: 30 },
  { options: { heartbeat: false }, minRuns: 70 },
])(
  'of 100 calls for one key at 40 ms, $minRuns run on a store that handles 1,000 requests a second, with $options',
  async ({ options, minRuns }) => {
    fleet.serviceMs = 1;
    for (const caller of fleet.startMany(100, { roundTripMs: 40 }, options))
      caller.spawn((locks) => record(locks.using('key', work)));
    await fleet.advance(17_000, () => outcomes.length === 100);
    expect(getFailures()).toEqual([]);
    expect(outcomes).toHaveLength(100);
    expect(countRuns()).toBeGreaterThanOrEqual(minRuns);
  },
);

describe.each(firstInQuickRun([true, false]))('with hasFullReplies: %s', (hasFullReplies) => {
  it.each([
    { wait: 15_000, minRuns: hasFullReplies ? 90 : 60 },
    { wait: 500, minRuns: 1 },
  ])('100 calls for one key at 40 ms run, or time out after $wait ms', async ({ wait, minRuns }) => {
    for (const caller of fleet.startMany(100, { roundTripMs: 40, hasFullReplies }))
      caller.spawn((locks) => record(locks.using('key', { wait }, work)));
    await fleet.advance(wait + 2_000, () => outcomes.length === 100);
    expect(getFailures()).toEqual([]);
    expect(outcomes).toHaveLength(100);
    expect(countRuns()).toBeGreaterThanOrEqual(minRuns);
  });

  it('20 processes at 50 ms take short read locks without a backend error', async () => {
    for (const reader of fleet.startMany(20, { roundTripMs: 50, hasFullReplies })) {
      reader.spawn(async (locks) => {
        for (;;) await record(locks.using('key', { mode: 'shared' }, work));
      });
    }
    await fleet.advance(20_000);
    expect(getFailures()).toEqual([]);
    expect(countRuns()).toBeGreaterThan(100);
  });

  it('20 readers at 50 ms run, or time out after 1 s', async () => {
    for (const reader of fleet.startMany(20, { roundTripMs: 50, hasFullReplies }))
      reader.spawn((locks) => record(locks.using('key', { mode: 'shared', wait: '1s' }, work)));
    await fleet.advance(10_000, () => outcomes.length === 20);
    expect(getFailures()).toEqual([]);
    expect(outcomes).toContain('LOCK_TIMEOUT');
  });

  it('40 readers at 80 ms acquire together, and release together', async () => {
    for (const reader of fleet.startMany(40, { roundTripMs: 80, hasFullReplies })) {
      reader.spawn(async (locks) => {
        const lease = await locks.acquire('key', { mode: 'shared', lease: '1m' });
        await fleet.sleep(15_000 - fleet.now);
        await record(lease.release());
      });
    }
    await fleet.advance(30_000, () => outcomes.length === 40);
    expect(outcomes).toEqual(Array(40).fill('ran'));
  });
});
