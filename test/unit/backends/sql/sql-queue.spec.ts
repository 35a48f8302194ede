import { countWaitersAhead, hasQueue } from '../../../../lib/backends/sql/table/queue.js';
import { ExpiringMap } from '../../../../lib/core/time/expiring-map.js';

describe('the queue in the `owner` column', () => {
  it('is recognised by the terminator after each name', () => {
    expect(['a|', 'a|b|'].map(hasQueue)).toEqual([true, true]);
    // A free or reserved row, a row without a queue, and a shared row.
    expect(['', 'a', '~a:1,b:2'].map(hasQueue)).toEqual([false, false, false]);
  });

  it('counts the waiters ahead of a name, and treats an unknown name as the last', () => {
    expect(['a', 'b', 'c', 'd'].map((name) => countWaitersAhead(name, 'a|b|c|'))).toEqual([-1, 0, 1, 2]);
  });
});

describe('ExpiringMap', () => {
  it('returns a value from take() only once, and never after it has expired', () => {
    const map = new ExpiringMap<string>();
    map.set('old', 'a', performance.now() - 1);
    map.set('new', 'b', performance.now() + 60_000);
    expect([map.has('old'), map.take('old')]).toEqual([false, undefined]);
    expect([map.has('new'), map.take('new'), map.take('new')]).toEqual([true, 'b', undefined]);
  });
});
