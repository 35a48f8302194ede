import { type Lease } from '../../../lib/core/index.js';
import { failure, gate, LEASE, NO_LEAKS, Fixture, watch } from '../../support/core/fixture.js';

describe('concurrent reentrant calls on one lease', () => {
  let fixture: Fixture;
  // Most of these tests start reentrant calls without awaiting them.
  beforeEach(() => (fixture = new Fixture({ reentrant: true })));

  test('run one at a time, in arrival order', async () => {
    fixture = new Fixture();
    const log: string[] = [];
    const createStep = (name: string) => async (): Promise<void> => {
      log.push(`${name}+`);
      await fixture.settle();
      log.push(`${name}-`);
    };
    await fixture.locker.using('k', () =>
      Promise.all(['a', 'b', 'c'].map((name) => fixture.locker.using('k', createStep(name)))),
    );
    expect(log).toEqual(['a+', 'a-', 'b+', 'b-', 'c+', 'c-']);
    expect(fixture.backend.count('acquire')).toBe(1);
  });

  test('a reentrant call waits at most `wait`, and is busy immediately with `wait: 0`', async () => {
    const forever = gate();
    const results = watch(
      fixture.locker.using('k', async () => {
        const first = fixture.locker.using('k', () => forever.opened);
        const skipped = fixture.locker.using('k', { wait: 0, onBusy: 'skip' }, () => 'never');
        const late = failure(fixture.locker.using('k', { wait: '1s' }, () => 'never'));
        const outcome = [await skipped, await late] as const;
        forever.open();
        await first;
        return outcome;
      }),
    );
    await fixture.clock.advance(1_060);
    expect(results.value).toMatchObject([undefined, { code: 'LOCK_TIMEOUT' }]);
  });

  test('a waiting reentrant call can be aborted through its own signal', async () => {
    const forever = gate();
    const controller = new AbortController();
    const results = watch(
      fixture.locker.using('k', async () => {
        const first = fixture.locker.using('k', () => forever.opened);
        const second = failure(fixture.locker.using('k', { signal: controller.signal }, () => 'never'));
        await fixture.settle();
        controller.abort();
        const error = await second;
        forever.open();
        await first;
        return error;
      }),
    );
    await fixture.settle();
    await fixture.settle();
    expect(results.value).toMatchObject({ code: 'LOCK_ABORTED' });
  });

  test('an unawaited reentrant call keeps the key locked after the outer callback returns', async () => {
    const open = gate();
    const child: { lease?: Lease; done?: ReturnType<typeof watch> } = {};
    const result = await fixture.locker.using('k', () => {
      child.done = watch(
        fixture.locker.using('k', async (lease) => {
          child.lease = lease;
          await open.opened;
          lease.assertHeld();
          return 'child';
        }),
      );
      return 'outer';
    });
    await fixture.settle();
    expect(result).toBe('outer');
    expect(await fixture.probeToken('k')).toBeUndefined();
    expect(fixture.locker.counts().held).toBe(1);
    open.open();
    await fixture.settle();
    expect(child.done?.value).toBe('child');
    expect(await fixture.probeToken('k')).toBeDefined();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('queued calls still run after the outer callback returns, and the last one releases the key', async () => {
    const open = [gate(), gate()];
    await fixture.locker.using('k', () => {
      for (const { opened } of open) void fixture.locker.using('k', () => opened);
    });
    open[0]!.open();
    await fixture.settle();
    expect(fixture.backend.count('release')).toBe(0);
    open[1]!.open();
    await fixture.settle();
    expect(fixture.backend.count('release')).toBe(1);
  });

  test('a call that arrives just as the last call ends either joins the lease or acquires the key again', async () => {
    for (let microtasks = 0; microtasks < 40; microtasks++) {
      const late: Promise<unknown>[] = [];
      await fixture.locker.using('k', () => {
        void fixture.locker.using('k', async () => {
          await fixture.settle();
          late.push(
            (async () => {
              for (let i = 0; i < microtasks; i++) await Promise.resolve();
              await fixture.locker.using('k', () => undefined);
            })(),
          );
        });
      });
      await fixture.settle();
      await fixture.settle();
      await Promise.all(late);
      expect(late).toHaveLength(1);
    }
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('a call rejects without starting if the lease is lost just after it has joined', async () => {
    const work = watch(
      fixture.locker.using('k', async (outer) => {
        const joined = fixture.locker.using('k', () => 'never');
        fixture.clock.block(LEASE.ms);
        expect(() => {
          outer.assertHeld();
        }).toThrow();
        return await failure(joined);
      }),
    );
    await fixture.settle();
    expect(work.error).toMatchObject({ code: 'LOCK_LOST', result: { code: 'LOCK_LOST', completed: false } });
  });

  test('the outer caller is rejected if the lease is lost while a reentrant call is still running', async () => {
    const open = gate();
    const child: ReturnType<typeof watch>[] = [];
    const error = await failure(
      fixture.locker.using('k', () => {
        child.push(watch(fixture.locker.using('k', () => open.opened)));
        fixture.clock.block(LEASE.ms);
        return 'sold';
      }),
    );
    expect(error).toMatchObject({ code: 'LOCK_LOST', completed: true, result: 'sold' });
    open.open();
    await fixture.settle();
    expect(child[0]?.error).toMatchObject({ code: 'LOCK_LOST', reason: 'expired' });
  });

  test('waiting calls at any depth get LockLostError immediately when the outer lease is lost', async () => {
    const forever = gate();
    const calls: ReturnType<typeof watch>[] = [];
    const { locker } = fixture;
    void failure(
      locker.using('k', { maxHold: '1s' }, async () => {
        calls.push(
          watch(
            locker.using('k', async () => {
              calls.push(watch(locker.using('k', () => forever.opened)));
              calls.push(watch(locker.using('k', () => 'never')));
              await forever.opened;
            }),
          ),
        );
        calls.push(watch(locker.using('k', () => 'never')));
        await forever.opened;
      }),
    );
    await fixture.clock.advance(999);
    expect(calls.map((call) => call.state)).toEqual(['pending', 'pending', 'pending', 'pending']);
    await fixture.clock.advance(1);
    const lost = calls.filter((call) => call.state === 'failed');
    expect(lost.map((call) => call.error)).toMatchObject([{ reason: 'maxHold' }, { reason: 'maxHold' }]);
    forever.open();
    await fixture.settle();
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });
});
