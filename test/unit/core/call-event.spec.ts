import { AsyncLocalStorage } from 'node:async_hooks';
import { type CallEvent, lockChannels } from '../../../lib/core/index.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { failure, Fixture } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

describe('the call event', () => {
  let fixture: Fixture;
  let events: (CallEvent & { request: string | undefined })[];
  let unsubscribe: () => void;
  const requests = new AsyncLocalStorage<string>();

  beforeEach(() => {
    fixture = new Fixture();
    events = [];
    unsubscribe = subscribeTo(lockChannels.call, (event) => {
      if (event.locker === fixture.locker.id) events.push({ ...event, request: requests.getStore() });
    });
  });
  afterEach(() => unsubscribe());

  test.each(['using', 'acquire'])('is published once if %s() times out on one of several keys', async (method) => {
    await fixture.createLocker().acquire('b');
    const [keys, options] = [['a', 'b'], { wait: 1_000, label: 'pair' }];
    const { locker } = fixture;
    const call = failure(method === 'using' ? locker.using(keys, options, () => 1) : locker.acquire(keys, options));
    await fixture.settle();
    await fixture.clock.advance(1_000);
    await call;
    const source = { locker: locker.id, name: 'default', backend: 'memory', label: 'pair' };
    expect(events).toEqual([{ ...source, outcome: 'refused', code: 'LOCK_TIMEOUT', waitedMs: 1_000 }]);
  });

  test('is published once for a granted call on several keys, and once for a reentrant call', async () => {
    const { locker } = fixture;
    await locker.using(['a', 'b'], { label: 'outer' }, () => locker.using('a', { label: 'inner' }, () => 1));
    expect(events).toMatchObject([
      { label: 'outer', outcome: 'granted', code: undefined },
      { label: 'inner', outcome: 'granted' },
    ]);
  });

  test('is published for refusals that never reach a queue, and for those that onBusy handles', async () => {
    await fixture.createLocker().acquire('a');
    await fixture.locker.using('a', { wait: 0, onBusy: 'skip' }, () => 1);
    await fixture.locker.close();
    await failure(fixture.locker.tryAcquire('b'));
    expect(events.map(({ code }) => code)).toEqual(['LOCK_BUSY', 'LOCK_SHUTDOWN']);
  });

  test("is published in the caller's async context after a local handover", async () => {
    await Promise.all(['first', 'second'].map((id) => requests.run(id, () => fixture.locker.using('a', () => 1))));
    expect(fixture.backend.count('acquire')).toBe(1);
    expect(events.map(({ request }) => request)).toEqual(['first', 'second']);
  });

  test('is published once for a cache load that first finds its lock busy', async () => {
    const cache = new FakeCache(fixture.clock);
    const load = () => new Promise((resolve) => fixture.clock.setTimer(() => resolve(1), 100));
    const other = fixture.createLocker().refresh(cache, 'k', { fresh: '1m' }, load);
    await fixture.settle();
    const own = fixture.locker.refresh(cache, 'k', { fresh: '1m' }, load);
    await fixture.settle();
    await fixture.clock.advance(1_000);
    await Promise.all([other, own]);
    expect(events).toMatchObject([{ role: 'cache', outcome: 'granted', waitedMs: 100 }]);
  });
});
