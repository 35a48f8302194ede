// bench/recursion measures the CPU time. These tests count the work, and check what the shortcuts rely on.
import { jest } from '@jest/globals';
import { startLingering, waitForNestedLingering } from '../../../lib/core/call/lingering-leases.js';
import { HeldLease } from '../../../lib/core/lease/held-lease.js';
import type { InternalLease } from '../../../lib/core/lease/internal-lease.js';
import { getLeaseScope, listLeases, listScopes } from '../../../lib/core/lease/lease-scope.js';
import { joinLease } from '../../../lib/core/lease/reentrant-lease.js';
import { failure, Fixture, gate, NO_LEAKS, watch } from '../../support/core/fixture.js';

describe('a recursion on one key', () => {
  const JOIN = { reentrant: true };
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));
  afterEach(() => jest.restoreAllMocks());

  async function descend<T>(levels: number, work: (lease: InternalLease) => T): Promise<Awaited<T>> {
    return await fixture.locker.using('k', JOIN, async (lease) =>
      levels > 1 ? await descend(levels - 1, work) : await work(lease as InternalLease),
    );
  }

  describe('does as much work for a call at level 50 as at level 3', () => {
    type Spy = { readonly mock: { readonly calls: readonly unknown[] } };

    it.each<[string, (lease: InternalLease) => Spy]>([
      ['checks for a loss', () => jest.spyOn(HeldLease.prototype, 'detectLoss')],
      ['requests for the state of the key', () => jest.spyOn(HeldLease.prototype, 'isLive', 'get')],
      [
        'requests to reentrant leases',
        (lease) => jest.spyOn(Object.getPrototypeOf(lease) as InternalLease, 'storeKey', 'get'),
      ],
    ])('in %s', async (_, spyOn) => {
      const countAt = (level: number): Promise<number> =>
        descend(level - 1, async (lease) => {
          const { mock } = spyOn(lease);
          await descend(1, () => undefined);
          const count = mock.calls.length;
          jest.restoreAllMocks();
          return count;
        });

      const shallow = await countAt(3);
      expect(shallow).toBeGreaterThan(0);
      expect(await countAt(50)).toBe(shallow);
    });
  });

  describe.each([
    ['is held', false, 'held', 'released'],
    ['is lost', true, 'lost', 'lost'],
  ])('while the key %s', (_, isLost, stateDuring, stateAfter) => {
    it('ends a reentrant lease only after the calls that have joined it, even if it does not await them', async () => {
      const end = gate();
      const leases: InternalLease[] = [];
      const startLevel = (level: number): Promise<void> =>
        fixture.locker.using('k', { ...JOIN, maxHold: '1s' }, async (lease) => {
          leases.push(lease as InternalLease);
          if (level < 4) watch(startLevel(level + 1));
          else await end.opened;
        });

      watch(startLevel(1));
      await fixture.settle();
      await fixture.clock.advance(isLost ? 1_100 : 100);
      expect(leases.map(({ holderState }) => holderState)).toEqual(['ended', 'ended', 'ended', 'running']);
      expect(leases.map(({ isFinished }) => isFinished)).toEqual([false, false, false, false]);
      expect(leases.map(({ state }) => state)).toEqual(Array(4).fill(stateDuring));

      end.open();
      await fixture.settle();
      expect(leases.map(({ isFinished }) => isFinished)).toEqual([true, true, true, true]);
      expect(leases.map(({ state }) => state)).toEqual(Array(4).fill(stateAfter));
      expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    });
  });

  it('lets every joined lease wait for a lingering one, without a walk through the chain for each', async () => {
    await descend(50, async (lease) => {
      const joined = listLeases(getLeaseScope()).slice(1);
      const isNestedIn = jest.spyOn(lease, 'isNestedIn');
      const stopLingering = startLingering([lease]);
      const waits = joined.map((outer) => waitForNestedLingering([outer]));
      const ownWait = waitForNestedLingering([lease]);
      stopLingering();

      expect(waits).toEqual(Array(49).fill(expect.any(Promise)));
      expect(ownWait).toBeUndefined();
      expect(isNestedIn.mock.calls.length).toBe(0);
    });
  });

  it('forgets the finished calls of a chain that runs below many levels', async () => {
    const { locker } = fixture;
    const length = await descend(
      40,
      () =>
        new Promise<number>((resolve) => {
          // Each call ends after the next one has started.
          const run = (id: number, onStarted: () => void): void =>
            void locker.using(`page:${String(id)}`, async () => {
              onStarted();
              if (id === 500) resolve(listScopes().length);
              else await new Promise<void>((started) => run(id + 1, started));
            });
          run(0, () => undefined);
        }),
    );

    expect(length).toBeLessThan(50);
  });

  it('still checks the order of a key that it adds to the one that it holds', async () => {
    await fixture.locker.using('other', () => descend(1, () => undefined));
    const error = await descend(3, () => failure(fixture.locker.using(['k', 'other'], JOIN, () => 'never')));
    expect(error).toMatchObject({ code: 'LOCK_USAGE', message: expect.stringMatching(/order/) });
  });

  it('reports a loss to a call that waits below more levels than the stack has frames', async () => {
    const levels = 20_000;
    const outermost = (await fixture.locker.acquire('k', { maxHold: '1s' })) as InternalLease;
    const { signal, call } = outermost;
    const second = await joinLease(outermost, 'k', call);
    let lease = second;
    for (let level = 0; level < levels; level++) lease = await joinLease(lease, 'k', call);
    await joinLease(lease, 'k', call);
    const waiting = failure(joinLease(lease, 'k', call));

    expect([lease.isNestedIn(second), second.isNestedIn(lease)]).toEqual([true, false]);
    expect([lease.reentrantCalls.listRunning().length, lease.reentrantCalls.hasWaitingCalls]).toEqual([1, true]);

    await fixture.clock.advance(1_100);
    expect(await waiting).toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
    expect(signal.aborted).toBe(true);
  });
});
