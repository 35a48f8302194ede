import { type Holder, Holders } from '../../../lib/backends/memory/memory.holders.js';
import type { Hold } from '../../../lib/core/contract/backend.js';

function addHolder(holders: Holders, owner: string, endsAt: number, permits = Infinity): Holder {
  const holder = { owner, endsAt, permits, hold: {} as Hold };
  holders.add(holder);
  return holder;
}

describe('the holders of a key in memory', () => {
  it('expire one by one', () => {
    const holders = new Holders();
    for (const endsAt of [30, 10, 20]) addHolder(holders, `owner-${endsAt}`, endsAt);

    const sizes = [9, 10, 19, 20, 30].map((now) => {
      holders.dropExpired(now);
      return holders.size;
    });

    expect(sizes).toEqual([3, 2, 2, 1, 0]);
  });

  it('expire earlier after a renewal with a shorter lease', () => {
    const holders = new Holders();
    holders.renew(addHolder(holders, 'a', 100), 10);

    holders.dropExpired(10);

    expect(holders.size).toBe(0);
  });

  it('keep the smallest limit until its last holder has left', () => {
    const holders = new Holders();
    addHolder(holders, 'a', 100, 5);
    addHolder(holders, 'b', 10, 3);
    holders.release(addHolder(holders, 'c', 100, 3), 0, 0);
    expect(holders.limit).toBe(3);

    holders.dropExpired(10);

    expect(holders.limit).toBe(5);
  });

  it('count a release with `minHold` beside a new hold of the same owner', () => {
    const holders = new Holders();
    holders.release(addHolder(holders, 'a', 100), 0, 10);
    expect(holders.find('a')).toBeUndefined();

    const second = addHolder(holders, 'a', 100);
    expect(holders.size).toBe(2);

    holders.dropExpired(10);
    expect(holders.list()).toEqual([second]);
    expect(holders.find('a')).toBe(second);
  });
});
