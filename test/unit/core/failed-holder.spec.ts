import { defer, lastValueFrom } from 'rxjs';
import { currentLeases, detached, every, type Locker } from '../../../lib/core/index.js';
import { runAsSeparateCaller } from '../../../lib/core/lease/lease-scope.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { Fixture, gate, NO_LEAKS, watch } from '../../support/core/fixture.js';

type Keys = string | string[];

const REFUSAL = { code: 'LOCK_USAGE', message: expect.stringMatching(/has thrown while that call was waiting/) };
const warnings = captureWarnings();
let fixture: Fixture;
let locker: Locker;

beforeEach(() => ({ locker } = fixture = new Fixture()));

const sleep = (ms: number) => new Promise<void>((resolve) => fixture.clock.setTimer(resolve, ms));

const lock = (keys: Keys, work: () => unknown): Promise<unknown> =>
  typeof keys === 'string' ? locker.using(keys, work) : locker.using(keys, work);

async function failAfter(ms: number): Promise<never> {
  await sleep(ms);
  throw new Error('timed out');
}

async function advance(ms: number): Promise<void> {
  await fixture.settle();
  await fixture.clock.advance(ms);
  await fixture.settle();
}

/** Starts a holder of `k` that starts a call, and throws after `ms`. Returns the outcome of that call. */
async function startUnderFailingHolder(ms: number, start: () => Promise<unknown>) {
  let call!: ReturnType<typeof watch>;
  watch(
    locker.using('k', async () => {
      call = watch(start());
      await failAfter(ms);
    }),
  );
  await advance(ms);
  return call;
}

describe('a nested call whose holder throws after the call has waited for 750 ms', () => {
  it.each<[Keys]>([['k'], [['a', 'k']], [['k', 'z']]])('loses no update on %j, and frees its keys', async (keys) => {
    let balance = 100;
    const store = (value: number) => lock(keys, () => (balance = value));
    const withdrawal = watch(
      locker.using('k', async () => {
        const remainder = balance - 10;
        await Promise.race([lastValueFrom(defer(() => sleep(1).then(() => store(remainder)))), failAfter(2_000)]);
      }),
    );
    const deposit = watch(locker.using('k', () => (balance += 50)));

    await advance(2_000);
    expect([withdrawal.state, deposit.state, balance]).toEqual(['failed', 'done', 150]);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('is refused in spite of `onBusy`, also if its warning is not repeated', async () => {
    const start = () => locker.using('k', { label: 'repeated', onBusy: 'skip' }, () => 'ran');
    const first = await startUnderFailingHolder(2_000, start);
    const second = await startUnderFailingHolder(750, start);
    expect([first.error, second.error]).toMatchObject([REFUSAL, REFUSAL]);
    expect(warnings).toHaveLength(1);
  });

  it('is refused if it has waited for its turn behind a joined call', async () => {
    let outcome: unknown;
    watch(
      locker.using('k', async () => {
        const first = locker.using('k', () => sleep(3_000));
        const second = locker.using('k', () => 'ran').catch((error: unknown) => error);
        await Promise.race([Promise.all([first, second.then((value) => (outcome = value))]), failAfter(2_000)]);
      }),
    );
    await advance(3_000);
    expect(outcome).toMatchObject(REFUSAL);
  });

  it('is refused if it has waited for another of its keys', async () => {
    watch(locker.using('a', () => sleep(3_000)));
    let outcome: unknown;
    watch(
      locker.using('k', async () => {
        const call = locker.using(['a', 'k'], () => 'ran').catch((error: unknown) => error);
        await Promise.race([call.then((value) => (outcome = value)), failAfter(2_000)]);
      }),
    );
    await advance(3_000);
    expect(outcome).toMatchObject(REFUSAL);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it.each<[string, (work: () => Promise<never>) => Promise<unknown> | object]>([
    ['a holder of several keys', (work) => locker.using(['a', 'k'], work)],
    ['a joined call', (work) => locker.using('k', () => locker.using('k', work).catch(() => undefined))],
    ['once()', (work) => locker.once('k', work)],
    ['a leader', (work) => locker.lead('k', work)],
    ['a job', (work) => locker.job('k', every(60_000)).ring(work)],
    ['a loader', (work) => locker.refresh(new FakeCache(fixture.clock), 'k', { fresh: '5m', stale: '1h' }, work)],
  ])('is refused under %s', async (_, hold) => {
    let call: ReturnType<typeof watch> | undefined;
    const work = (): Promise<never> => {
      call ??= watch(locker.using(currentLeases().leases.at(-1)!.key, () => 'ran'));
      return failAfter(2_000);
    };
    watch(Promise.resolve(hold(work)));
    await advance(0);
    await advance(2_000);
    expect(call).toMatchObject({ error: REFUSAL });
    await locker.close();
  });

  it.each<[string, () => Promise<unknown>]>([
    ['has `reentrant: false`', () => locker.using('k', { reentrant: false }, () => 'ran')],
    ['has `reentrant: false` and several keys', () => locker.using(['a', 'k'], { reentrant: false }, () => 'ran')],
    ['is detached', () => detached(() => locker.using('k', () => 'ran'))],
    ['is in a listener under emit()', () => runAsSeparateCaller(() => locker.using('k', () => 'ran'))],
    [
      'is in such a listener, with several keys',
      () => runAsSeparateCaller(() => locker.using(['a', 'k'], () => 'ran')),
    ],
  ])('runs if it %s', async (_, start) => {
    expect(await startUnderFailingHolder(2_000, start)).toEqual({ state: 'done', value: 'ran' });
  });
});

describe.each<[Keys]>([['k'], [['a', 'k']]])('an unawaited call on %j runs', (keys) => {
  const audit = () => lock(keys, () => 'ran');

  it.each([0, 749])('if its holder throws after %i ms', async (ms) => {
    expect(await startUnderFailingHolder(ms, audit)).toEqual({ state: 'done', value: 'ran' });
  });

  it('if its holder throws at once, and it then waits long for another caller', async () => {
    const queued = gate();
    let call!: ReturnType<typeof watch>;
    watch(
      locker.using('k', async () => {
        await queued.opened;
        call = watch(audit());
        throw new Error('sold out');
      }),
    );
    watch(locker.using('k', () => sleep(5_000)));
    await advance(2_000);
    queued.open();

    await advance(4_999);
    expect(call.state).toBe('pending');
    await advance(1);
    expect(call.value).toBe('ran');
  });

  it('if its holder blocks the event loop, and then throws', async () => {
    let call!: ReturnType<typeof watch>;
    watch(
      locker.using('k', async () => {
        call = watch(audit());
        fixture.clock.block(2_000);
        throw new Error('sold out');
      }),
    );
    await advance(0);
    expect(call.value).toBe('ran');
  });

  it('if its holder returns after a long time', async () => {
    let call!: ReturnType<typeof watch>;
    watch(
      locker.using('k', async () => {
        call = watch(audit());
        await sleep(2_000);
      }),
    );
    await advance(2_000);
    expect(call.value).toBe('ran');
  });
});
