import { DeletionWatches } from '../../../../lib/backends/zookeeper/client/watches.js';

describe('DeletionWatches', () => {
  /** The path of each watch that was set on the server. */
  let watchedPaths: string[];
  let watches: DeletionWatches;
  beforeEach(() => {
    watchedPaths = [];
    watches = new DeletionWatches((path) => {
      watchedPaths.push(path);
      return Promise.resolve(true);
    });
  });

  it('sets one watch per path, however many listeners it has', () => {
    const notified: number[] = [];
    for (const waiter of [1, 2, 3]) watches.add('/a', () => notified.push(waiter));
    expect(watchedPaths).toHaveLength(1);
    watches.handleEvent('/a', true);
    expect(notified).toEqual([1, 2, 3]);
    watches.add('/a', () => undefined);
    expect(watchedPaths).toHaveLength(2);
  });

  it('sets the watch again after a data change, without notifying listeners', () => {
    const notified: unknown[] = [];
    watches.add('/a', (error) => notified.push(error));
    watches.handleEvent('/a', false);
    expect(watchedPaths).toHaveLength(2);
    expect(notified).toEqual([]);
    watches.handleEvent('/a', true);
    expect(notified).toEqual([undefined]);
  });

  it('reuses a watch without listeners for the next listener, but does not set it again after it fires', () => {
    watches.add('/a', () => undefined)();
    const notified: unknown[] = [];
    const stop = watches.add('/a', (error) => notified.push(error));
    expect(watchedPaths).toHaveLength(1);
    stop();
    watches.handleEvent('/a', false);
    expect(watchedPaths).toHaveLength(1);
    watches.add('/a', () => undefined);
    expect(watchedPaths).toHaveLength(2);
    expect(notified).toEqual([]);
  });

  it('notifies listeners once when the watches end, a watch cannot be set, or the node is missing', async () => {
    const cause = new Error('connection lost');
    const notified: unknown[] = [];
    watches.add('/a', (error) => notified.push(error));
    watches.end(cause);
    watches.handleEvent('/a', true);
    expect(notified).toEqual([cause]);
    const failing = new DeletionWatches(() => Promise.reject(cause));
    expect(await new Promise((resolve) => failing.add('/b', resolve))).toBe(cause);
    const missing = new DeletionWatches(() => Promise.resolve(false));
    expect(await new Promise((resolve) => missing.add('/b', resolve))).toBeUndefined();
  });
});
