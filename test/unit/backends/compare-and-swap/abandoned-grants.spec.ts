import { compareAndSwapBackend, type SwapResult } from '../../../../lib/backends/compare-and-swap/index.js';
import { LockBackendError, Locker } from '../../../../lib/core/index.js';
import { ImitationStore } from '../../../support/imitation-store.js';

describe('a grant of an imitated store that then refuses requests as not applied', () => {
  it.each<[string, Promise<SwapResult>]>([
    ['its reply is lost, and the copy of the attempt is refused', new Promise(() => undefined)],
    ['the driver has sent its swap twice, and reports a conflict', Promise.resolve({ outcome: 'conflict' })],
  ])('is released if %s', async (_name, reply) => {
    const store = new ImitationStore();
    const caller = new AbortController();
    const refuseOnceAfterGrant = (): void => {
      if (store.swaps.length === 0 || caller.signal.aborted) return;
      caller.abort();
      throw new LockBackendError('No node is reachable.', { outcome: 'not-applied', transient: true });
    };
    const backend = compareAndSwapBackend({
      name: 'imitation',
      read: async (id) => {
        refuseOnceAfterGrant();
        return store.read(id);
      },
      swap: async (request) => {
        refuseOnceAfterGrant();
        const result = store.swap(request);
        return store.swaps.length === 1 ? await reply : result;
      },
    });
    const locker = new Locker(backend, { heartbeat: false });
    await expect(locker.acquire('a', { signal: caller.signal })).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    await locker.close();
    expect(await backend.inspect!('a')).toEqual([]);
    await backend.close!();
  });
});
