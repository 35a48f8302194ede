/** An entry of a {@link Fifo}. The entry stores its own links, so it can be removed from the middle in O(1). */
export interface FifoEntry<T> {
  previous: T | undefined;
  next: T | undefined;
}

/** A first-in, first-out queue, implemented as an intrusive doubly linked list. Any entry can be removed. */
export class Fifo<T extends FifoEntry<T>> {
  #head: T | undefined;
  #tail: T | undefined;
  #size = 0;

  get head(): T | undefined {
    return this.#head;
  }

  get size(): number {
    return this.#size;
  }

  /** The entry must not be in another queue. */
  has(entry: T): boolean {
    return entry.previous !== undefined || entry === this.#head;
  }

  push(entry: T): void {
    entry.previous = this.#tail;
    if (this.#tail) this.#tail.next = entry;
    else this.#head = entry;
    this.#tail = entry;
    this.#size++;
  }

  /** Inserts the entry at the head. */
  unshift(entry: T): void {
    entry.next = this.#head;
    if (this.#head) this.#head.previous = entry;
    else this.#tail = entry;
    this.#head = entry;
    this.#size++;
  }

  /** The entry must be in this queue. */
  remove(entry: T): void {
    const { previous, next } = entry;
    if (previous) previous.next = next;
    else this.#head = next;
    if (next) next.previous = previous;
    else this.#tail = previous;
    entry.previous = entry.next = undefined;
    this.#size--;
  }

  /** Iterates from the head. Only the current entry may be removed during the iteration. */
  *[Symbol.iterator](): IterableIterator<T> {
    for (let next = this.#head; next;) {
      const entry = next;
      next = entry.next;
      yield entry;
    }
  }
}
