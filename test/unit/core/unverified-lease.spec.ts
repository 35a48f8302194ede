import { once } from 'node:events';
import { answeredAfter } from './support/faulty-store.js';
import { gate, LEASE, Stage, watch } from './support/stage.js';

const LOST = { code: 'LOCK_LOST' };

describe('a lease that has expired without its timers having fired', () => {
  let stage: Stage;
  beforeEach(() => (stage = new Stage()));

  /** The machine sleeps, and the backend meanwhile drops the first key that was requested. */
  async function sleepPastDeadline(): Promise<void> {
    const [{ key, owner } = { key: '', owner: '' }] = stage.store.calls;
    stage.clock.sleep(2 * LEASE.ms);
    await stage.real.abandon(key, owner!);
  }

  test.each([
    ['a blocked event loop', async () => stage.clock.block(2 * LEASE.ms)],
    ['a sleep', sleepPastDeadline],
  ])('starts no reentrant work after %s', async (_, expire) => {
    let hasStarted = false;
    const using = stage.locker.using('k', async () => {
      await expire();
      await stage.locker.using('k', () => (hasStarted = true));
    });
    await expect(using).rejects.toMatchObject({ ...LOST, completed: false });
    expect(hasStarted).toBe(false);
  });

  test.each(['outer', 'inner'])(
    'rejects the %s call after a sleep, when reentrant work outlives the outer work',
    async (call) => {
      const { locker } = stage;
      const innerWork = gate();
      let inner: ReturnType<typeof watch> | undefined;
      const outer = watch(
        locker.using('k', async () => {
          inner = watch(locker.using('k', () => innerWork.opened));
          await stage.settle();
          if (call === 'outer') await sleepPastDeadline();
        }),
      );
      while (outer.state === 'pending') await stage.settle();
      if (call === 'inner') await sleepPastDeadline();
      innerWork.open();
      await stage.settle();
      expect((call === 'outer' ? outer : inner)?.error).toMatchObject(LOST);
    },
  );

  test('cannot be joined while its end is being verified', async () => {
    const { locker, clock, store } = stage;
    store.always.renew = answeredAfter(100);
    const late = gate();
    let inner: Promise<bigint> | undefined;
    const outer = locker.using('k', ({ token }) => {
      inner = late.opened.then(() => locker.using('k', (lease) => lease.token));
      clock.jumpWall(2 * LEASE.ms);
      return token;
    });
    await stage.settle();
    late.open();
    await clock.advance(100);
    expect(await inner).toBeGreaterThan(await outer);
  });

  test('starts no work on a list whose first key expired during a sleep', async () => {
    const { locker, clock, store } = stage;
    store.next.acquire = [undefined, answeredAfter(100)];
    store.always.renew = answeredAfter(500);
    const using = watch(locker.using(['a', 'b'], () => 'started'));
    await clock.advance(50);
    await sleepPastDeadline();
    await stage.other().acquire('a');
    await clock.advance(1_000);
    expect([using.state, locker.counts().waiting]).toEqual(['pending', 1]);
  });
});

test('a leader steps down however soon after its grant it is asked to', async () => {
  for (let microtasks = 0; microtasks < 30; microtasks++) {
    const stage = new Stage();
    const leading = watch(
      stage.locker.lead('k', async ({ signal }) => {
        if (!signal.aborted) await once(signal, 'abort');
      }),
    );
    for (let i = 0; i < microtasks; i++) await Promise.resolve();
    stage.locker.stepDown();
    await stage.settle();
    expect([microtasks, leading.state]).toEqual([microtasks, 'done']);
  }
});
