import { jest } from '@jest/globals';
import { currentLease, type Locker } from '../../../lib/core/index.js';
import { runAsSeparateCaller } from '../../../lib/core/lease/lease-scope.js';
import { every } from '../../../lib/core/recipes/jobs/schedule/schedule.js';
import { setSharingOption } from '../../../lib/core/backend/sharing-option.js';
import { provideFakeLocks } from '../../../lib/testing/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { Fixture, gate, watch } from '../../support/core/fixture.js';

const LOWER = 'paid:6f9619ff-8b86-4011-b42d-00c04fc964ff';
const UPPER = 'paid:6F9619FF-8B86-4011-B42D-00C04FC964FF';
const MIXED = 'paid:6F9619FF-8b86-4011-b42d-00c04fc964ff';
const work = (): string => 'ran';

let fixture: Fixture;
let locker: Locker;

beforeEach(() => {
  fixture = new Fixture();
  ({ locker } = fixture);
});

/** Its `once()` knows only the given spelling. */
function createExactLocker(): Locker {
  allowWarnings(/^NESTJS_LOCKED_KEY /);
  return fixture.createLocker({ strict: { allow: ['key-spelling'] } });
}

describe('once() with an upper-case ID', () => {
  it.each([
    [UPPER, LOWER],
    [LOWER, UPPER],
    [MIXED, UPPER],
    [UPPER, UPPER],
  ])('runs once for concurrent calls with %s and %s', async (first, second) => {
    const finish = gate();
    const task = jest.fn(() => finish.opened);
    const calls = Promise.all([locker.once(first, task), fixture.createLocker().once(second, task)]);
    await fixture.clock.advance(20_000);
    finish.open();
    await fixture.clock.advance(1_000);
    await calls;
    expect(task).toHaveBeenCalledTimes(1);
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  it('gives the task the lower-case lease, which a nested lock joins', async () => {
    const seen = await locker.once(UPPER, async (lease) => [
      lease.key,
      currentLease(UPPER) === lease,
      await locker.using(UPPER, ({ token }) => token === lease.token),
    ]);
    expect(seen).toEqual([LOWER, true, true]);
  });

  it('appears under the lower-case key in the fakes', async () => {
    const fake = provideFakeLocks();
    await fake.locks.once(UPPER, work);
    expect(fake.keys).toEqual([LOWER]);
  });

  it('has one status', async () => {
    await locker.once(LOWER, work);
    expect(await locker.jobStatus(UPPER)).toMatchObject({ lastRun: { outcome: 'done' } });
  });

  it('runs again after a failure, and after `keep`', async () => {
    await expect(locker.once(UPPER, () => Promise.reject(new Error('Declined')))).rejects.toThrow('Declined');
    expect(await locker.once(UPPER, { keep: '1m' }, work)).toBe('ran');
    await fixture.clock.advance(59_000);
    expect(await locker.once(MIXED, { keep: '1m' }, work)).toBeUndefined();
    await fixture.clock.advance(2_000);
    expect(await locker.once(UPPER, work)).toBe('ran');
  });

  it('can be revoked by the given spelling', async () => {
    const isAborted = await locker.once(UPPER, async ({ signal }) => {
      const { holders } = await locker.inspect(UPPER);
      await locker.revoke(UPPER, { id: holders[0]!.id, reason: 'It hangs.' });
      return signal.aborted;
    });
    expect(isAborted).toBe(true);
  });

  it('is aborted by a revocation of its second lock', async () => {
    const isAborted = await locker.once(UPPER, async ({ signal }) => {
      const { locks } = await locker.list();
      const { holders } = locks.find(({ key }) => key === UPPER)!;
      await locker.revoke(UPPER, { id: holders[0]!.id, reason: 'It hangs.' });
      return signal.aborted;
    });
    expect(isAborted).toBe(true);
  });

  it('logs a long task once', async () => {
    const warn = jest.fn();
    const finish = gate();
    const running = fixture.createLocker({ logger: { warn } }).once(UPPER, { warnAfter: '1s' }, () => finish.opened);
    await fixture.clock.advance(10_000);
    finish.open();
    await running;
    expect(warn.mock.calls).toEqual([[expect.stringContaining(LOWER)]]);
  });

  it('runs once in listeners whose publishers hold the lower-case key', async () => {
    const finish = gate();
    const task = jest.fn(() => finish.opened);
    const publish = (key: string) =>
      watch(locker.using(LOWER, () => void runAsSeparateCaller(() => locker.once(key, task))));

    publish(UPPER);
    await fixture.clock.advance(1_000);
    publish(LOWER);
    await fixture.clock.advance(1_000);
    finish.open();
    await fixture.clock.advance(1_000);
    expect(task).toHaveBeenCalledTimes(1);
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  it('runs inside a lock on the lower-case key, and counts for that spelling', async () => {
    expect(await locker.using(LOWER, async () => await locker.once(UPPER, work))).toBe('ran');
    expect(await locker.once(LOWER, work)).toBeUndefined();
  });

  it('refuses a task that calls itself', async () => {
    const call = locker.once(UPPER, async () => await locker.once(UPPER, work));
    await expect(call).rejects.toMatchObject({ code: 'LOCK_USAGE' });
  });

  it('does not mistake a job with the other spelling for the task', async () => {
    allowWarnings(/^NESTJS_LOCKED_KEY /);
    const job = locker.job(UPPER, every(1_000));
    await job.runNow(work);
    expect(await locker.once(LOWER, work)).toBe('ran');
  });

  it('passes no invented spelling to the key function of a backend', async () => {
    setSharingOption(fixture.backend, { pathOf: String }, ['pathOf']);
    const read = jest.spyOn(fixture.real.marks, 'read');
    await locker.once(LOWER, work);
    const keys = read.mock.calls.map(([key]) => key);
    expect(keys).toContain(LOWER);
    expect(keys).not.toContain(UPPER);
  });
});

describe('once() beside a process that keeps the exact spelling', () => {
  it.each([
    [UPPER, UPPER],
    [UPPER, LOWER],
    [UPPER, MIXED],
    [LOWER, UPPER],
    [MIXED, MIXED],
  ])('counts the record of %s for %s, and does not prolong it', async (stored, key) => {
    await createExactLocker().once(stored, { keep: '1m' }, work);
    expect(await locker.once(key, work)).toBeUndefined();
    await fixture.clock.advance(61_000);
    expect(await locker.once(key, work)).toBe('ran');
  });

  it('stores a record that the other process finds under both spellings', async () => {
    const exact = createExactLocker();
    await locker.once(UPPER, work);
    expect([await exact.once(UPPER, work), await exact.once(LOWER, work)]).toEqual([undefined, undefined]);
  });

  it('leaves that process with one task for each spelling', async () => {
    const exact = createExactLocker();
    expect([await exact.once(UPPER, work), await exact.once(LOWER, work)]).toEqual(['ran', 'ran']);
  });

  it.each([true, false])('excludes a concurrent call (the other process starts: %s)', async (isExactFirst) => {
    const lockers = [locker, createExactLocker()];
    const [first, second] = (isExactFirst ? lockers.reverse() : lockers) as [Locker, Locker];
    const finish = gate();
    const running = first.once(UPPER, () => finish.opened);
    await fixture.settle();

    const waiting = watch(second.once(UPPER, work));
    await fixture.clock.advance(60_000);
    expect(waiting).toEqual({ state: 'pending' });
    finish.open();
    await running;
    await fixture.clock.advance(1_000);
    expect(waiting).toEqual({ state: 'done', value: undefined });
  });

  it('does not deadlock with a task that locks the lower-case key', async () => {
    const exact = createExactLocker();
    const proceed = gate();
    const running = watch(exact.once(UPPER, () => proceed.opened.then(() => exact.using(LOWER, work))));
    await fixture.settle();
    const waiting = watch(locker.once(UPPER, work));
    await fixture.settle();

    proceed.open();
    await fixture.clock.advance(7_000);
    expect([running, waiting]).toEqual([
      { state: 'done', value: 'ran' },
      { state: 'done', value: undefined },
    ]);
  });

  it('stops waiting for that process at shutdown', async () => {
    await createExactLocker().acquire(UPPER);
    const waiting = watch(locker.once(UPPER, work));
    await fixture.settle();
    locker.quiesce('1s');
    await fixture.clock.advance(2_000);
    expect(waiting).toMatchObject({ state: 'failed', error: { code: 'LOCK_TIMEOUT' } });
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });
});
