import { once } from 'node:events';
import { jest } from '@jest/globals';
import type { Lease } from '../../../lib/core/index.js';
import { lockChannels, LockOptionsError, LockShutdownError, LockUsageError } from '../../../lib/core/index.js';
import { fails } from '../../support/core/faulty-backend.js';
import { failure, Fixture, watch } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

/** A leader callback that runs until its signal aborts. */
async function leadUntilAborted({ signal }: Lease): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}

describe('leader election', () => {
  let fixture: Fixture;
  let warnings: string[];

  beforeEach(() => {
    fixture = new Fixture();
    warnings = [];
    jest.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push((warning as Error).message));
  });
  afterEach(() => jest.restoreAllMocks());

  test('one of two processes leads, and the other takes over when it steps down', async () => {
    const [processA, processB] = [fixture.locker, fixture.createLocker()];
    const leading = watch(processA.lead('feed', leadUntilAborted));
    await fixture.clock.advance(10);
    const waiting = watch(processB.lead('feed', leadUntilAborted));
    await fixture.clock.advance(60_000);
    expect([processA.leads('feed'), processB.leads('feed')]).toEqual([true, false]);
    processA.stepDown();
    await fixture.clock.advance(100);
    await fixture.settle();
    expect([processA.leads('feed'), processB.leads('feed')]).toEqual([false, true]);
    expect([leading.state, waiting.state]).toEqual(['done', 'pending']);
    processB.stepDown();
    await fixture.clock.advance(0);
    expect(waiting.state).toBe('done');
    expect(warnings).toEqual([]);
  });

  test('a leader that is asked to stop holds the lock until its callback returns', async () => {
    let finish: () => void = () => undefined;
    let abortReason: unknown;
    const leading = watch(
      fixture.locker.lead('feed', async (lease) => {
        lease.signal.addEventListener('abort', () => void (abortReason = lease.signal.reason));
        await new Promise<void>((resolve) => (finish = resolve));
        lease.assertHeld();
      }),
    );
    await fixture.clock.advance(10);
    fixture.locker.stepDown();
    await fixture.clock.advance(20_000);
    expect(abortReason).toBeInstanceOf(LockShutdownError);
    expect(await fixture.createLocker().tryAcquire('feed')).toBeUndefined();
    finish();
    await fixture.clock.advance(0);
    expect(leading.state).toBe('done');
    expect(await fixture.createLocker().tryAcquire('feed')).toBeDefined();
  });

  test.each([
    ['returns', () => undefined, /returned after 0 ms.*in 1 s.*lease\.signal/],
    ['throws', () => Promise.reject(new Error('callback failed')), /failed after 0 ms.*in 1 s/],
  ])(
    'a leader that %s early releases the lock and rejoins the election after 1 s, 2 s … 30 s',
    async (_how, work, warning) => {
      const terms: number[] = [];
      const leading = fixture.locker.lead('feed', () => {
        terms.push(fixture.clock.mono());
        return work();
      });
      await fixture.clock.advance(500);
      expect(await (await fixture.createLocker().tryAcquire('feed'))?.release()).toEqual({ released: true });
      for (let i = 0; i < 1_000; i++) await fixture.clock.advance(100);
      const delays = terms.slice(1).map((at, i) => Math.round((at - terms[i]!) / 100) / 10);
      expect(delays.slice(0, 7)).toEqual([1, 2, 4, 8, 16, 30, 30]);
      expect(warnings[0]).toMatch(warning);
      fixture.locker.stepDown();
      await leading;
    },
  );

  test.each([
    ['returns', () => undefined],
    ['throws', () => Promise.reject(new Error('callback failed'))],
  ])('aborts the signal before the release, if the callback %s', async (_how, work) => {
    const aborts: unknown[] = [];
    const leading = fixture.locker.lead('feed', ({ signal }) => {
      signal.addEventListener('abort', () => aborts.push(signal.reason, fixture.backend.count('release')));
      return work();
    });
    await fixture.clock.advance(500);

    expect(aborts).toEqual([expect.any(LockUsageError), 0]);
    expect(fixture.backend.count('release')).toBe(1);
    fixture.locker.stepDown();
    await leading;
  });

  test('reports an error thrown after stepDown() as a background error', async () => {
    const fault = new Error('could not write the last page');
    const backgroundErrors: unknown[] = [];
    const unsubscribe = subscribeTo(
      lockChannels.trouble,
      ({ label, error }) => void backgroundErrors.push(label, error),
    );
    const leading = fixture.locker.lead('feed', { label: 'news' }, async (lease) => {
      await leadUntilAborted(lease);
      throw fault;
    });
    await fixture.clock.advance(10);
    fixture.locker.stepDown();
    await fixture.clock.advance(0);
    await leading;
    unsubscribe();
    expect(backgroundErrors).toEqual(['news', fault]);
  });

  test.each([
    ['an abort error from its signal', ({ signal }: Lease) => once(new EventTarget() as never, 'never', { signal })],
    [
      'a call to assertHeld()',
      async (lease: Lease) => {
        await leadUntilAborted(lease);
        lease.assertHeld();
      },
    ],
  ])('reports no error when a leader ends on shutdown with %s', async (_how, work) => {
    const backgroundErrors: unknown[] = [];
    const unsubscribe = subscribeTo(lockChannels.trouble, ({ error }) => void backgroundErrors.push(error));
    const leading = fixture.locker.lead('feed', work);
    await fixture.clock.advance(10);
    await fixture.locker.close();
    await leading;
    unsubscribe();
    expect(backgroundErrors).toEqual([]);
  });

  test('does not start the callback if stepDown() is called at the moment of the grant', async () => {
    const unsubscribe = subscribeTo(lockChannels.granted, () => {
      fixture.locker.stepDown();
    });
    let terms = 0;
    const lead = async (lease: Lease): Promise<void> => {
      terms++;
      await leadUntilAborted(lease);
    };
    const leading = watch(fixture.locker.lead('feed', lead));
    await fixture.clock.advance(100);
    unsubscribe();
    expect([terms, leading.state]).toEqual([0, 'done']);
    expect(await fixture.createLocker().tryAcquire('feed')).toBeDefined();
  });

  test('an outage of many elections causes ten warnings and a count', async () => {
    fixture.backend.always.acquire = fails(new Error('connection lost'));
    for (let index = 0; index < 25; index++) void fixture.locker.lead(`feed:${String(index)}`, leadUntilAborted);
    await fixture.clock.advance(10_000);
    expect(warnings.filter((warning) => warning.includes('cannot use its lock backend'))).toHaveLength(10);
    const closing = fixture.locker.close();
    await fixture.clock.advance(10_000);
    await closing;
    expect(warnings.slice(10)).toEqual([expect.stringMatching(/^Further failures of leader elections.*: 15\./)]);
  });

  test('stays leader after one failed renewal', async () => {
    void fixture.locker.lead('feed', leadUntilAborted);
    await fixture.clock.advance(10);
    fixture.backend.always.renew = fails(new Error('connection lost'));
    await fixture.clock.advance(3_400);
    expect(fixture.locker.leads('feed')).toBe(true);
    fixture.locker.stepDown();
  });

  test('the callback can re-enter its own lock, but does not inherit the locks of the caller', async () => {
    const tokens: bigint[] = [];
    await fixture.locker.using('outer', async () => {
      void fixture.locker.lead('feed', async (lease) => {
        tokens.push(lease.token, await fixture.locker.using('feed', ({ token }) => token));
        expect(await fixture.locker.tryAcquire('outer')).toBeUndefined();
        await leadUntilAborted(lease);
      });
      await fixture.clock.advance(10);
    });
    expect(tokens).toHaveLength(2);
    expect(tokens[0]).toBe(tokens[1]);
    fixture.locker.stepDown();
  });

  test('lead() after stepDown() does not join the election', async () => {
    fixture.locker.stepDown();
    const leading = watch(fixture.locker.lead('feed', leadUntilAborted));
    await fixture.clock.advance(100);
    expect(fixture.locker.leads('feed')).toBe(false);
    expect(leading.error).toBeInstanceOf(LockShutdownError);
  });

  test('a leader whose `signal` aborts receives the reason, and another process takes over', async () => {
    const controller = new AbortController();
    const other = fixture.createLocker();
    const reasons: unknown[] = [];
    const leading = watch(
      fixture.locker.lead('feed', { signal: controller.signal }, async (lease) => {
        await leadUntilAborted(lease);
        reasons.push(lease.signal.reason);
      }),
    );
    void fixture.locker.lead('news', leadUntilAborted);
    await fixture.clock.advance(10);
    void other.lead('feed', leadUntilAborted);
    controller.abort('tenant removed');
    await fixture.settle();
    await fixture.clock.advance(1_000);
    await fixture.settle();
    expect([leading.state, reasons, warnings]).toEqual(['done', ['tenant removed'], []]);
    expect([fixture.locker.leads('feed'), other.leads('feed'), fixture.locker.leads('news')]).toEqual([
      false,
      true,
      true,
    ]);
  });

  test('a candidate whose `signal` aborts, or has already aborted, never leads', async () => {
    const held = await fixture.createLocker().acquire('feed');
    const controller = new AbortController();
    const work = jest.fn(leadUntilAborted);
    const lead = () => watch(fixture.locker.lead('feed', { signal: controller.signal }, work));
    const waiting = lead();
    await fixture.clock.advance(10);
    controller.abort();
    const late = lead();
    await held.release();
    await fixture.clock.advance(1_000);
    expect([waiting.state, late.state, work.mock.calls]).toEqual(['done', 'done', []]);
  });

  test('rejects invalid options, a missing callback, and calls after close()', async () => {
    const { locker } = fixture;
    expect(await failure(locker.lead('feed', { wait: '1s' } as never, leadUntilAborted))).toBeInstanceOf(
      LockOptionsError,
    );
    expect(await failure(locker.lead('feed', undefined as never))).toBeInstanceOf(LockUsageError);
    await locker.close();
    expect(await failure(locker.lead('feed', leadUntilAborted))).toBeInstanceOf(LockShutdownError);
  });
});
