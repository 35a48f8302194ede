/**
 * An entry of a {@link Heap}, ordered by its time `at`. The entry stores its own index, so it can be removed from the
 * middle.
 */
export interface HeapEntry {
  readonly at: number;
  /** Set by the heap; -1 while the entry is not in the heap. */
  index: number;
  /** The insertion order, set by the heap. It breaks ties between entries with the same time. */
  sequence: number;
}

/** A binary min-heap. Reading the earliest entry costs O(1), and adding or removing an entry costs O(log n). */
export class Heap<T extends HeapEntry> {
  readonly #entries: T[] = [];
  #nextSequence = 0;

  get size(): number {
    return this.#entries.length;
  }

  get first(): T | undefined {
    return this.#entries[0];
  }

  add(entry: T): void {
    entry.sequence = this.#nextSequence++;
    this.reinsert(entry);
  }

  /** Adds a previously removed entry, and keeps its original `sequence`. */
  reinsert(entry: T): void {
    this.#siftUp(entry, this.#entries.length);
  }

  /** Does nothing if the entry is not in the heap. */
  remove(entry: T): void {
    const { index } = entry;
    if (index < 0) return;
    entry.index = -1;
    const last = this.#entries.pop();
    if (last === undefined || last === entry) return;
    // Moves the last entry into the gap, and then restores the heap order.
    const parent = this.#entries[(index - 1) >> 1];
    if (index > 0 && parent && isBefore(last, parent)) this.#siftUp(last, index);
    else this.#siftDown(last, index);
  }

  #siftUp(entry: T, from: number): void {
    let index = from;
    while (index > 0) {
      const parentIndex = (index - 1) >> 1;
      const parent = this.#entries[parentIndex];
      if (parent === undefined || !isBefore(entry, parent)) break;
      this.#setAt(parent, index);
      index = parentIndex;
    }

    this.#setAt(entry, index);
  }

  #siftDown(entry: T, from: number): void {
    let index = from;
    for (;;) {
      const left = this.#entries[2 * index + 1];
      const right = this.#entries[2 * index + 2];
      const child = left && right && isBefore(right, left) ? right : left;
      if (child === undefined || !isBefore(child, entry)) break;
      const childIndex = child.index;
      this.#setAt(child, index);
      index = childIndex;
    }

    this.#setAt(entry, index);
  }

  #setAt(entry: T, index: number): void {
    this.#entries[index] = entry;
    entry.index = index;
  }
}

function isBefore(a: HeapEntry, b: HeapEntry): boolean {
  return a.at < b.at || (a.at === b.at && a.sequence < b.sequence);
}
