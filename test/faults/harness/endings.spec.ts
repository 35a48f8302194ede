import { Endings } from './endings.js';
import type { Store } from './stores/store-kind.js';

/** A backend that is clean at the given read. Each read stalls this process, as a busy machine would. */
function stallingStore(cleanAtRead: number): Store {
  let reads = 0;
  const residue = async (): Promise<string[]> => {
    await new Promise((resolve) => setTimeout(resolve, 3));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
    return ++reads < cleanAtRead ? ['a lock'] : [];
  };
  return { residue } as Partial<Store> as Store;
}

describe('the checks at the end of a run', () => {
  it('count a check that only passed because a stall extended its timeout', async () => {
    const endings = new Endings();
    expect(await endings.untilClean(stallingStore(3), 0, 'F01')).toEqual([]);
    expect(endings.stallExcuses).toBe(1);
  });

  it('give up although the machine keeps stalling', async () => {
    const endings = new Endings();
    expect(await endings.untilClean(stallingStore(Infinity), 0, 'F01')).toMatchObject([{ rule: 'residue' }]);
    expect(endings.stallExcuses).toBe(0);
  });
});
