import * as fc from 'fast-check';
import { Heap, type HeapEntry } from '../../../lib/core/util/heap.js';
import { SEED } from '../../support/rounds.js';

interface Entry extends HeapEntry {
  readonly name: number;
}

describe('Heap', () => {
  it('orders entries by time and then by insertion, under arbitrary removals', async () => {
    const steps = fc.array(fc.record({ at: fc.nat(20), shouldRemove: fc.boolean(), position: fc.nat() }), {
      maxLength: 200,
    });
    const property = fc.property(steps, (list) => {
      const heap = new Heap<Entry>();
      let model: Entry[] = [];
      list.forEach(({ at, shouldRemove, position }, name) => {
        if (shouldRemove && model.length > 0) {
          const removed = model[position % model.length] as Entry;
          heap.remove(removed);
          heap.remove(removed);
          model = model.filter((other) => other !== removed);
        } else {
          const entry = { at, name, index: -1, sequence: 0 };
          heap.add(entry);
          model.push(entry);
        }
        expect(heap.size).toBe(model.length);
      });
      const inOrder = model.toSorted((a, b) => a.at - b.at || a.name - b.name);
      for (const entry of inOrder) {
        expect(heap.first).toBe(entry);
        heap.remove(entry);
      }
      expect(heap.first).toBeUndefined();
    });
    await fc.assert(property, { seed: SEED, numRuns: 300 });
  });

  it('reinsert() keeps the original insertion order of an entry', () => {
    const heap = new Heap<Entry>();
    const [older, newer] = [1, 2].map((name) => ({ at: 5, name, index: -1, sequence: 0 })) as [Entry, Entry];
    heap.add(older);
    heap.add(newer);
    heap.remove(older);
    heap.reinsert(older);
    expect(heap.first).toBe(older);
  });
});
