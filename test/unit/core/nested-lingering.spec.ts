// Each test reads the summary before a change too, so that it would notice a summary that stays in the cache.
import { startLingering } from '../../../lib/core/call/lingering-leases.js';
import type { InternalLease } from '../../../lib/core/lease/internal-lease.js';
import { summarizeNestedCalls } from '../../../lib/core/lease/nested-lingering.js';
import { joinLease } from '../../../lib/core/lease/reentrant-lease.js';
import { failure, Fixture } from '../../support/core/fixture.js';

describe('the summary of the calls that have joined a lease', () => {
  let fixture: Fixture;
  let holder: InternalLease;
  let middle: InternalLease;
  let inner: InternalLease;
  let stops: (() => void)[];

  const join = (outer: InternalLease): Promise<InternalLease> => joinLease(outer, 'k', holder.call);
  const hasBusyCall = (): boolean => summarizeNestedCalls(holder).hasBusyCall;

  function linger(lease: InternalLease): () => void {
    const stop = startLingering([lease]);
    stops.push(stop);
    return stop;
  }

  beforeEach(async () => {
    fixture = new Fixture();
    stops = [];
    holder = (await fixture.locker.acquire('k', { wait: '1s' })) as InternalLease;
    middle = await join(holder);
    inner = await join(middle);
  });

  afterEach(() => stops.forEach((stop) => stop()));

  it('has a busy call unless the calls at every depth linger', () => {
    linger(middle);
    expect(hasBusyCall()).toBe(true);
    const stop = linger(inner);
    expect(hasBusyCall()).toBe(false);
    stop();
    expect(hasBusyCall()).toBe(true);
  });

  it('has no busy call once the only one has ended', async () => {
    linger(middle);
    expect(hasBusyCall()).toBe(true);
    await inner.release();
    expect(hasBusyCall()).toBe(false);
  });

  it('counts a call as busy while it waits for its turn', async () => {
    [middle, inner].forEach(linger);
    expect(hasBusyCall()).toBe(false);
    const waiting = failure(join(middle));
    expect(hasBusyCall()).toBe(true);

    await fixture.clock.advance(1_100);
    expect(await waiting).toMatchObject({ code: 'LOCK_TIMEOUT' });
    expect(hasBusyCall()).toBe(false);
  });

  it('follows the nested calls of a call that was still starting when the summary was made', async () => {
    const starting = join(inner);
    expect(summarizeNestedCalls(holder).lingering).toBeUndefined();
    linger(await join(await starting));
    expect(summarizeNestedCalls(holder).lingering).toEqual(expect.any(Promise));
  });

  it('waits for a lingering call inside one that stops lingering first', async () => {
    const stopMiddle = linger(middle);
    const stopInner = linger(inner);
    let hasStopped = false;
    void summarizeNestedCalls(holder).lingering?.then(() => (hasStopped = true));

    stopMiddle();
    await fixture.settle();
    expect(hasStopped).toBe(false);
    stopInner();
    await fixture.settle();
    expect(hasStopped).toBe(true);
    expect(summarizeNestedCalls(holder).lingering).toBeUndefined();
  });

  it('keeps a lease that lingers again if its first lingering is stopped twice', () => {
    linger(middle);
    const stopFirst = linger(inner);
    stopFirst();
    linger(inner);
    stopFirst();
    expect(hasBusyCall()).toBe(false);
  });

  it('finds a busy call below more levels than the stack has frames', async () => {
    linger(middle);
    let lease = inner;

    for (let level = 0; level < 20_000; level++) {
      linger(lease);
      lease = await join(lease);
    }

    expect(hasBusyCall()).toBe(true);
    linger(lease);
    expect(hasBusyCall()).toBe(false);
  });
});
