import { YoungMap } from '../../../lib/core/util/young-map.js';
import { runNode } from '../../support/processes/run-node.js';

describe('YoungMap', () => {
  it('keeps its entries and their order while many other entries are added and deleted', () => {
    const map = new YoungMap<number, string>();
    for (let key = 0; key < 3_000; key++) {
      map.set(key, String(key));
      if (key % 1_000 !== 0) map.delete(key);
    }
    expect(map.keys()).toEqual([0, 1_000, 2_000]);
    expect(map.values()).toEqual(['0', '1000', '2000']);
    expect([map.size, map.get(0), map.get(1)]).toEqual([3, '0', undefined]);
  });

  it('lets released locks be collected without a full garbage collection', async () => {
    const flags = ['--expose-gc', '--min-semi-space-size=16', '--no-allocation-site-pretenuring'];
    const { code, output } = await runNode([...flags, 'test/unit/core/young-map.child.mjs']);
    expect(code === 0 ? '' : output).toBe('');
    expect(Number.parseFloat(output)).toBeLessThan(50);
  }, 120_000);
});
