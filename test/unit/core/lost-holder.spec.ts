import { AsyncLocalStorage } from 'node:async_hooks';
import { jest } from '@jest/globals';
import { detached, every, type Lease, StaleTokenError, type UsingOptions } from '../../../lib/core/index.js';
import { runAsSeparateCaller } from '../../../lib/core/lease/lease-scope.js';
import { rejectStaleToken } from '../../../lib/fencing/check/stale-token.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { failure, Fixture, gate, LEASE, NO_LEAKS, watch } from '../../support/core/fixture.js';

const LOST = { code: 'LOCK_LOST', key: 'k', completed: false };

let fixture: Fixture;
const step = jest.fn(() => 'stored');
beforeEach(() => {
  fixture = new Fixture({ heartbeat: false });
  step.mockClear();
});

/** Pauses the process past its leases, and lets it notice that. */
async function stall(): Promise<void> {
  fixture.clock.block(LEASE.ms);
  await fixture.clock.advance(1);
}

/** Returns the result or the error of `work`, which runs in a holder of `k` that has lost its lease. */
function afterLoss(work: (lease: Lease) => unknown, options: UsingOptions = {}): Promise<unknown> {
  return fixture.locker.using('k', { ...options, onBusy: 'throw', onLost: 'return' }, async (lease) => {
    await stall();
    return await Promise.resolve(work(lease)).catch((error: unknown) => error);
  });
}

describe('a call that would have joined a lost lease', () => {
  it.each<[string, UsingOptions, UsingOptions]>([
    ['with the default options', {}, {}],
    ['with `reentrant: true`', {}, { reentrant: true }],
    ['with `onLost: return`', {}, { onLost: 'return' }],
    ['with `onBusy` and no wait', {}, { wait: 0, onBusy: 'skip' }],
    ['as a reader under a writer', {}, { mode: 'shared' }],
    ['as a reader under a reader', { mode: 'shared' }, { mode: 'shared' }],
    ['with permits', { permits: 2 }, { permits: 2 }],
  ])('throws %s, and acquires nothing', async (_name, outer, inner) => {
    const outcome = await afterLoss(() => fixture.locker.using('k', inner as { onBusy: 'skip' }, step), outer);
    expect(outcome).toMatchObject({ ...LOST, reason: 'expired' });
    expect([step.mock.calls.length, fixture.backend.count('acquire')]).toEqual([0, 1]);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('throws below a lock on another key', async () => {
    const { locker } = fixture;
    expect(await afterLoss(() => locker.using('other', () => locker.using('k', step)))).toMatchObject(LOST);
  });

  it('throws in a reentrant call that has outlived the outer callback', async () => {
    const { locker } = fixture;
    const resume = gate();
    let inner: Promise<unknown> | undefined;
    await locker.using('k', async () => {
      inner = failure(locker.using('k', { reentrant: true }, () => resume.opened.then(() => locker.using('k', step))));
      await fixture.settle();
    });
    await stall();
    resume.open();
    expect(await inner).toMatchObject(LOST);
    expect(step).not.toHaveBeenCalled();
  });

  it('throws in an event handler that always joins', async () => {
    const handle = () => fixture.locker.using('k', { reentrant: true }, step);
    expect(await afterLoss(() => runAsSeparateCaller(handle))).toMatchObject(LOST);
  });

  it('throws in a leader', async () => {
    let outcome: unknown;
    await fixture.locker.lead('k', async () => {
      await stall();
      outcome = await fixture.locker.using('k', step).catch((error: unknown) => error);
      fixture.locker.stepDown();
    });
    expect(outcome).toMatchObject(LOST);
  });

  it('throws without waiting for its other keys', async () => {
    await fixture.createLocker().acquire('a', { lease: 10 * LEASE.ms });
    const outcome = await afterLoss(() => fixture.locker.using(['a', 'k'], { onBusy: 'skip' }, step));
    expect(outcome).toMatchObject(LOST);
    expect(fixture.backend.count('acquire')).toBe(1);
  });

  it.each(['stays busy', 'becomes free'])('throws if the loss comes while it waits for a key that %s', async (end) => {
    const { locker } = fixture;
    const rival = await fixture.createLocker().acquire('a');
    const holder = watch(
      locker.using('k', { maxHold: '1s', onLost: 'return' }, () => locker.using(['a', 'k'], { onBusy: 'skip' }, step)),
    );
    await fixture.clock.advance(2_000);
    if (end === 'becomes free') await rival.release();
    await fixture.clock.advance(60_000);
    await fixture.settle();
    expect(holder.error).toMatchObject({ ...LOST, reason: 'maxHold' });
    expect(step).not.toHaveBeenCalled();
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  it('throws instead of reporting that the lease’s signal has ended its wait', async () => {
    const { locker } = fixture;
    await fixture.createLocker().acquire('a');
    const holder = watch(
      locker.using('k', { maxHold: '1s' }, ({ signal }) => locker.using(['a', 'k'], { signal }, step)),
    );
    await fixture.clock.advance(2_000);
    expect(holder.error).toMatchObject(LOST);
  });

  it('throws only for that holder if other callers share its refresh()', async () => {
    const { locker } = fixture;
    const [cache, loading, resume] = [new FakeCache(fixture.clock), gate(), gate()];
    const load = () => (loading.open(), resume.opened.then(() => locker.using('k', step)));
    const refresh = () => locker.refresh(cache, 'value', { fresh: '1h' }, load);
    const holder = watch(locker.using('k', { maxHold: '100ms' }, refresh));
    await loading.opened;
    const other = watch(refresh());
    await fixture.clock.advance(200);
    resume.open();
    await fixture.clock.advance(1);
    await fixture.settle();
    expect([holder, other]).toMatchObject([{ error: LOST }, { value: 'stored' }]);
  });

  it('lets the event loop run while the holder retries it in a loop', async () => {
    let hasTurned = false;
    const refusals = await afterLoss(async () => {
      setImmediate(() => (hasTurned = true));
      let count = 0;
      for (; !hasTurned && count < 100; count++) await failure(fixture.locker.using('k', step));
      return count;
    });
    expect(refusals).toBe(1);
  });
});

describe('a call that still gets its own lease after a loss', () => {
  it.each<[string, (lease: Lease) => Promise<unknown>]>([
    ['in detached()', () => detached(() => fixture.locker.using('k', step))],
    ['with `reentrant: false`', () => fixture.locker.using('k', { reentrant: false }, step)],
    [
      'below a call with `reentrant: false`',
      () => fixture.locker.using('k', { reentrant: false }, () => fixture.locker.using(['a', 'k'], step)),
    ],
    ['of acquire()', () => fixture.locker.acquire('k').then((lease) => lease.release().then(step))],
    ['in an event handler that nobody waits for', () => runAsSeparateCaller(() => fixture.locker.using('k', step))],
    ['on another key', () => fixture.locker.using('other', step)],
    ['in another namespace', () => fixture.locker.using('k', { namespace: 'other' }, step)],
    ['of another Locker', () => fixture.createLocker().using('k', step)],
    ['after the holder has called release()', (lease) => lease.release().then(() => fixture.locker.using('k', step))],
  ])('%s', async (_name, call) => {
    expect(await afterLoss(call)).toBe('stored');
  });

  it('in a retry above the holder', async () => {
    const { locker } = fixture;
    const attempt = (pause?: () => Promise<void>) =>
      locker.using('k', async () => {
        await pause?.();
        return await locker.using('k', step);
      });
    expect(await attempt(stall).catch(() => attempt())).toBe('stored');
    expect(step).toHaveBeenCalledTimes(1);
  });

  it('in a task that has outlived the holder', async () => {
    const runLater = (await afterLoss(() => AsyncLocalStorage.snapshot())) as (work: () => unknown) => unknown;
    expect(await runLater(() => fixture.locker.using('k', step))).toBe('stored');
  });

  it('in a task that has outlived a job, whose unfinished run is never released', async () => {
    let runLater: ((work: () => unknown) => unknown) | undefined;
    await fixture.locker.job('k', every(3_600_000)).ring(async (lease) => {
      if (runLater) return;
      runLater = AsyncLocalStorage.snapshot();
      await stall();
      lease.assertHeld();
    });
    expect(await runLater!(() => fixture.locker.using('k', step))).toBe('stored');
  });
});

describe('a run that catches the error of a step', () => {
  const refusals: [string, (lease: Lease) => Promise<unknown>][] = [
    ['is refused', () => stall().then(() => fixture.locker.using('k', step))],
    ['fails after the loss', () => fixture.locker.using('k', () => stall().then(() => Promise.reject(new Error())))],
    ['checks the lease', (lease) => stall().then(() => lease.assertHeld())],
  ];

  /** Returns a callback that runs `first` on its first attempt, and catches its error. */
  const createWork = (first: (lease: Lease) => Promise<unknown>) =>
    jest
      .fn((_lease: Lease): Promise<unknown> => Promise.resolve())
      .mockImplementationOnce((lease) => first(lease).catch(() => 'caught'));

  it.each(refusals)('is repeated as a job if the step %s', async (_name, first) => {
    const work = createWork(first);
    await fixture.locker.job('k', every(3_600_000)).ring(work);
    expect(work).toHaveBeenCalledTimes(2);
  });

  it.each(refusals)('is not done as once() if the step %s', async (_name, first) => {
    const work = createWork(first);
    expect(await failure(fixture.locker.once('k', work))).toMatchObject(LOST);
    await fixture.locker.once('k', work);
    expect(work).toHaveBeenCalledTimes(2);
  });

  it('is not done if only the fencing check has noticed the loss', async () => {
    const work = createWork(() => fixture.locker.using('k', (lease) => Promise.reject(rejectStaleToken(lease))));
    expect(await failure(fixture.locker.once('k', work))).toBeInstanceOf(StaleTokenError);
    await fixture.locker.once('k', work);
    expect(work).toHaveBeenCalledTimes(2);
  });

  it.each<[string, () => Promise<unknown>]>([
    ['failed for another reason', () => fixture.locker.using('k', () => Promise.reject(new Error('declined')))],
    ['had completed before the loss was reported', () => fixture.locker.using('k', stall)],
  ])('is done if the step %s', async (_name, first) => {
    const work = createWork(first);
    await fixture.locker.once('k', work);
    await fixture.locker.once('k', work);
    expect(work).toHaveBeenCalledTimes(1);
  });
});

it.each<[string, number, (signal: AbortSignal) => unknown]>([
  ['returns', 1, (signal) => signal.aborted],
  ['calls signal.throwIfAborted()', 2, (signal) => signal.throwIfAborted()],
])('a job that %s after its loss has %i runs', async (_name, expected, stop) => {
  let runs = 0;
  await fixture.locker.job('k', every(3_600_000)).ring(async ({ signal }) => {
    if (++runs === 1) await stall();
    stop(signal);
  });
  expect(runs).toBe(expected);
});
