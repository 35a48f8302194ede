import { abortOnlyIfBusy } from '../../../lib/core/contract/abort-if-busy.js';
import { blackhole, delayReply } from '../../support/core/faulty-backend.js';
import { Fixture, NO_LEAKS, watch } from '../../support/core/fixture.js';

describe('a signal whose reason ends a wait only if the key is busy', () => {
  const reason = abortOnlyIfBusy(new Error('The client disconnected.'));
  const ABORTED = { state: 'failed', error: expect.objectContaining({ code: 'LOCK_ABORTED', cause: reason }) };
  let fixture: Fixture;

  beforeEach(() => (fixture = new Fixture()));
  afterEach(async () => expect(await fixture.countLeaks()).toEqual(NO_LEAKS));

  /** Aborts while the request to the backend is in flight. */
  async function callAndAbort(options = {}) {
    const controller = new AbortController();
    const call = watch(fixture.locker.using('k', { ...options, signal: controller.signal }, () => 'ran'));
    await fixture.settle();
    controller.abort(reason);
    return call;
  }

  it('lets the call get a free key from a slow backend, but not the call behind it', async () => {
    fixture.backend.next.acquire = [delayReply(1_000)];
    const calls = [await callAndAbort(), await callAndAbort()];
    await fixture.clock.advance(1_000);
    expect(calls).toEqual([{ state: 'done', value: 'ran' }, ABORTED]);
  });

  it('lets several readers share a free key', async () => {
    fixture.backend.next.acquire = [delayReply(1_000)];
    const calls = [await callAndAbort({ mode: 'shared' }), await callAndAbort({ mode: 'shared' })];
    await fixture.clock.advance(1_000);
    expect(calls.map(({ value }) => value)).toEqual(['ran', 'ran']);
  });

  it('ends the wait when the backend replies that the key is busy', async () => {
    const lease = await fixture.createLocker().acquire('k');
    fixture.backend.next.acquire = [delayReply(1_000)];
    const call = await callAndAbort();
    await fixture.clock.advance(1_000);
    expect(call).toEqual(ABORTED);
    await lease.release();
  });

  it('ends the wait with the error of an outage', async () => {
    fixture.backend.always.acquire = blackhole;
    const call = await callAndAbort();
    await fixture.clock.advance(16_000);
    expect(call.error).toMatchObject({ code: 'LOCK_BACKEND' });
  });
});
