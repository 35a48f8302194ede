import fc from 'fast-check';
import { Heap, type HeapEntry } from '../../../lib/core/util/heap.js';
import { SEED } from '../../support/rounds.js';

interface Entry extends HeapEntry {
  readonly name: number;
}

describe('Heap', () => {
  it('has the earliest entry first, and of two with one moment the older one, whoever leaves in between', () => {
    const steps = fc.array(fc.record({ at: fc.nat(20), leaves: fc.boolean(), who: fc.nat() }), { maxLength: 200 });
    const property = fc.property(steps, (list) => {
      const heap = new Heap<Entry>();
      let here: Entry[] = [];
      list.forEach(({ at, leaves, who }, name) => {
        if (leaves && here.length > 0) {
          const one = here[who % here.length] as Entry;
          heap.remove(one);
          heap.remove(one);
          here = here.filter((other) => other !== one);
        } else {
          const entry = { at, name, index: -1, sequence: 0 };
          heap.add(entry);
          here.push(entry);
        }
        expect(heap.size).toBe(here.length);
      });
      const inOrder = here.toSorted((a, b) => a.at - b.at || a.name - b.name);
      for (const entry of inOrder) {
        expect(heap.first).toBe(entry);
        heap.remove(entry);
      }
      expect(heap.first).toBeUndefined();
    });
    fc.assert(property, { seed: SEED, numRuns: 300 });
  });

  it('takes one back with the order that it had', () => {
    const heap = new Heap<Entry>();
    const [one, two] = [1, 2].map((name) => ({ at: 5, name, index: -1, sequence: 0 })) as [Entry, Entry];
    heap.add(one);
    heap.add(two);
    heap.remove(one);
    heap.reinsert(one);
    expect(heap.first).toBe(one);
  });
});
