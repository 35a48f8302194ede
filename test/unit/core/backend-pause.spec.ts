// How callers wait while a backend grants no locks, as Redis does after a restart.
import { markAsPause } from '../../../lib/core/backend/grant-pause.js';
import { LockBackendError } from '../../../lib/core/index.js';
import { fails } from '../../support/core/faulty-backend.js';
import { Fixture, NO_LEAKS, watch } from '../../support/core/fixture.js';

const PAUSED = { state: 'failed', error: { code: 'LOCK_BACKEND', message: 'Paused.' } };
const GRANTED = { state: 'done', value: 'granted' };

let fixture: Fixture;

beforeEach(() => {
  fixture = new Fixture();
});

const createError = (message: string) => new LockBackendError(message, { outcome: 'not-applied', transient: true });

function pauseFor(ms: number): void {
  const endsAt = fixture.clock.mono() + ms;

  fixture.backend.always.acquire = (apply, clock) => {
    const remainingMs = endsAt - clock.mono();
    return remainingMs > 0 ? Promise.reject(markAsPause(createError('Paused.'), remainingMs)) : apply();
  };
}

const lock = (wait: number, mode: 'exclusive' | 'shared' = 'exclusive') =>
  watch(fixture.locker.using('k', { wait, mode }, () => 'granted'));

describe('a call with `wait: 0`', () => {
  it('waits out a short pause', async () => {
    pauseFor(1_000);
    const call = lock(0);
    await fixture.clock.advance(1_001);
    expect(call).toEqual(GRANTED);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('does not wait for a holder after that', async () => {
    await fixture.createLocker().acquire('k');
    pauseFor(1_000);
    const call = lock(0);
    await fixture.clock.advance(1_001);
    expect(call).toMatchObject({ state: 'failed', error: { code: 'LOCK_BUSY' } });
  });

  it.each([
    [10_000, {}],
    [1_000, { operationTimeout: 1_000 }],
  ])('fails at once in a pause of %i ms, with %j', async (pauseMs, options) => {
    fixture = new Fixture(options);
    pauseFor(pauseMs);
    const call = lock(0);
    await fixture.clock.advance(1);
    expect(call).toMatchObject(PAUSED);
  });

  it('fails within `operationTimeout` if one short pause follows another', async () => {
    fixture.backend.always.acquire = fails(markAsPause(createError('Paused.'), 700));
    const call = lock(0);
    await fixture.clock.advance(2_000);
    expect(call).toMatchObject(PAUSED);
  });
});

describe('a waiter', () => {
  it('makes one attempt at the start of a pause, and one at its end', async () => {
    pauseFor(10_000);
    const call = lock(15_000);
    await fixture.clock.advance(10_001);
    expect([call, fixture.backend.count('acquire')]).toEqual([GRANTED, 2]);
  });

  it.each([
    [0, 0],
    [0, 500],
    [300, 0],
    [300, 500],
  ])('does not delay the answer to a call with a wait of %i ms that starts %i ms later', async (waitMs, delayMs) => {
    pauseFor(10_000);
    // Behind an exclusive waiter, a call with `wait: 0` finds the key busy without an attempt.
    const first = lock(15_000, 'shared');
    if (delayMs > 0) await fixture.clock.advance(delayMs);

    const second = lock(waitMs, 'shared');
    await fixture.clock.advance(waitMs + 2);
    expect(second).toMatchObject(PAUSED);

    await fixture.clock.advance(10_000);
    expect(first).toEqual(GRANTED);
  });

  it('has its transient errors retried after a long pause', async () => {
    pauseFor(10_000);
    const call = lock(15_000);
    await fixture.clock.advance(9_999);

    fixture.backend.next.acquire = [fails(createError('Disconnected.'))];
    await fixture.clock.advance(100);
    expect(call).toEqual(GRANTED);
  });
});
