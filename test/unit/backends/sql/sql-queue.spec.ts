import { countWaitersAhead, hasQueue } from '../../../../lib/backends/sql/table/queue.js';
import { ExpiringMap } from '../../../../lib/core/util/expiring-map.js';

describe('the names in a row', () => {
  it('are a queue if each of them has its end', () => {
    expect(['a|', 'a|b|'].map(hasQueue)).toEqual([true, true]);
    // Free or kept, held by version 0.1.0, shared.
    expect(['', 'a', '~a:1,b:2'].map(hasQueue)).toEqual([false, false, false]);
  });

  it('say how many are before somebody, who is the last if he is not there yet', () => {
    expect(['a', 'b', 'c', 'd'].map((name) => countWaitersAhead(name, 'a|b|c|'))).toEqual([-1, 0, 1, 2]);
  });
});

describe('a short memory', () => {
  it('gives a thing once, and not when its time is over', () => {
    const memory = new ExpiringMap<string>();
    memory.set('old', 'a', performance.now() - 1);
    memory.set('new', 'b', performance.now() + 60_000);
    expect([memory.has('old'), memory.take('old')]).toEqual([false, undefined]);
    expect([memory.has('new'), memory.take('new'), memory.take('new')]).toEqual([true, 'b', undefined]);
  });
});
