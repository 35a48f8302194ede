import * as fc from 'fast-check';
import { Fifo, type FifoEntry } from '../../../lib/core/util/fifo.js';
import { SEED } from '../../support/rounds.js';

class Entry implements FifoEntry<Entry> {
  previous: Entry | undefined = undefined;
  next: Entry | undefined = undefined;
}

test('Fifo behaves like an array under pushes and removals at any position', async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.nat(), { nil: undefined }), { maxLength: 60 }), (steps) => {
      const fifo = new Fifo<Entry>();
      const model: Entry[] = [];
      for (const removeAt of steps) {
        if (removeAt === undefined || model.length === 0) {
          const entry = new Entry();
          fifo.push(entry);
          model.push(entry);
        } else {
          fifo.remove(model.splice(removeAt % model.length, 1)[0]!);
        }
        expect([fifo.size, fifo.head]).toEqual([model.length, model[0]]);
      }
      expect([...fifo].every((entry, i) => entry === model[i])).toBe(true);
      for (const entry of fifo) fifo.remove(entry);
      expect([fifo.size, fifo.head]).toEqual([0, undefined]);
    }),
    { seed: SEED },
  );
});

test('Fifo has an entry at any position from its push until its removal', () => {
  const fifo = new Fifo<Entry>();
  const entries = [new Entry(), new Entry(), new Entry()];
  const listPresence = (): boolean[] => entries.map((entry) => fifo.has(entry));
  expect(listPresence()).toEqual([false, false, false]);

  for (const entry of entries) fifo.push(entry);
  expect(listPresence()).toEqual([true, true, true]);

  fifo.remove(entries[0]!);
  fifo.remove(entries[2]!);
  expect(listPresence()).toEqual([false, true, false]);
});
