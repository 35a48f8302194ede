/** Something with a moment, which knows its place in the heap: so it can leave from the middle. */
export interface HeapEntry {
  readonly at: number;
  /** Set by the heap; -1 outside of it. */
  index: number;
  /** Set by the heap: of two entries with the same moment, the one that was added first comes first. */
  sequence: number;
}

/** A binary heap: the earliest entry is at hand, and adding or removing one costs O(log n). */
export class Heap<T extends HeapEntry> {
  readonly #entries: T[] = [];
  #added = 0;

  get size(): number {
    return this.#entries.length;
  }

  get first(): T | undefined {
    return this.#entries[0];
  }

  add(entry: T): void {
    entry.sequence = this.#added++;
    this.reinsert(entry);
  }

  /** Adds one that was here before, with the order that it had. */
  reinsert(entry: T): void {
    this.#rise(entry, this.#entries.length);
  }

  /** Does nothing when the entry is not here. */
  remove(entry: T): void {
    const { index: place } = entry;
    if (place < 0) return;
    entry.index = -1;
    const last = this.#entries.pop();
    if (last === undefined || last === entry) return;
    // The last one fills the gap, and moves from there to where it belongs.
    const parent = this.#entries[(place - 1) >> 1];
    if (place > 0 && parent && isBefore(last, parent)) this.#rise(last, place);
    else this.#sink(last, place);
  }

  #rise(entry: T, from: number): void {
    let place = from;
    while (place > 0) {
      const above = (place - 1) >> 1;
      const parent = this.#entries[above];
      if (parent === undefined || !isBefore(entry, parent)) break;
      this.#put(parent, place);
      place = above;
    }
    this.#put(entry, place);
  }

  #sink(entry: T, from: number): void {
    let place = from;
    for (;;) {
      const left = this.#entries[2 * place + 1];
      const right = this.#entries[2 * place + 2];
      const child = left && right && isBefore(right, left) ? right : left;
      if (child === undefined || !isBefore(child, entry)) break;
      const below = child.index;
      this.#put(child, place);
      place = below;
    }
    this.#put(entry, place);
  }

  #put(entry: T, place: number): void {
    this.#entries[place] = entry;
    entry.index = place;
  }
}

function isBefore(one: HeapEntry, other: HeapEntry): boolean {
  return one.at < other.at || (one.at === other.at && one.sequence < other.sequence);
}
