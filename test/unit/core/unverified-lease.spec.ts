import { once } from 'node:events';
import { delayReply } from '../../support/core/faulty-backend.js';
import { gate, LEASE, Fixture, watch } from '../../support/core/fixture.js';

const LOST = { code: 'LOCK_LOST' };

describe('a lease that has expired without its timers having fired', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  /** The machine sleeps past the deadline, and the backend drops the first requested key during the sleep. */
  async function sleepPastDeadline(): Promise<void> {
    const [{ key, owner } = { key: '', owner: '' }] = fixture.backend.calls;
    fixture.clock.sleep(2 * LEASE.ms);
    await fixture.real.abandon(key, owner!);
  }

  test.each([
    ['a blocked event loop', async () => fixture.clock.block(2 * LEASE.ms)],
    ['a sleep', sleepPastDeadline],
  ])('starts no reentrant work after %s', async (_, expire) => {
    let hasStarted = false;
    const using = fixture.locker.using('k', async () => {
      await expire();
      await fixture.locker.using('k', () => (hasStarted = true));
    });
    await expect(using).rejects.toMatchObject({ ...LOST, completed: false });
    expect(hasStarted).toBe(false);
  });

  test.each(['outer', 'inner'])(
    'rejects the %s call after a sleep, when reentrant work outlives the outer work',
    async (call) => {
      const { locker } = fixture;
      const innerWork = gate();
      let inner: ReturnType<typeof watch> | undefined;
      const outer = watch(
        locker.using('k', async () => {
          inner = watch(locker.using('k', { reentrant: true }, () => innerWork.opened));
          await fixture.settle();
          if (call === 'outer') await sleepPastDeadline();
        }),
      );
      while (outer.state === 'pending') await fixture.settle();
      if (call === 'inner') await sleepPastDeadline();
      innerWork.open();
      await fixture.settle();
      expect((call === 'outer' ? outer : inner)?.error).toMatchObject(LOST);
    },
  );

  test('cannot be joined while its end is being verified', async () => {
    const { locker, clock, backend } = fixture;
    backend.always.renew = delayReply(100);
    const late = gate();
    let inner: Promise<bigint> | undefined;
    const outer = locker.using('k', ({ token }) => {
      inner = late.opened.then(() => locker.using('k', (lease) => lease.token));
      clock.jumpWall(2 * LEASE.ms);
      return token;
    });
    await fixture.settle();
    late.open();
    await clock.advance(100);
    expect(await inner).toBeGreaterThan(await outer);
  });

  test('starts no work on a list whose first key expired during a sleep', async () => {
    const { locker, clock, backend } = fixture;
    backend.next.acquire = [undefined, delayReply(100)];
    backend.always.renew = delayReply(500);
    const using = watch(locker.using(['a', 'b'], () => 'started'));
    await clock.advance(50);
    await sleepPastDeadline();
    await fixture.createLocker().acquire('a');
    await clock.advance(1_000);
    expect([using.state, locker.counts().waiting]).toEqual(['pending', 1]);
  });
});

test('a leader steps down no matter how soon after its grant stepDown() is called', async () => {
  for (let microtasks = 0; microtasks < 30; microtasks++) {
    const fixture = new Fixture();
    const leading = watch(
      fixture.locker.lead('k', async ({ signal }) => {
        if (!signal.aborted) await once(signal, 'abort');
      }),
    );
    for (let i = 0; i < microtasks; i++) await Promise.resolve();
    fixture.locker.stepDown();
    await fixture.settle();
    expect([microtasks, leading.state]).toEqual([microtasks, 'done']);
  }
});
