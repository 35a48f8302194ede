/** What can stand in a {@link Fifo}: it carries its own links, so that leaving from the middle costs nothing. */
export interface FifoEntry<T> {
  previous: T | undefined;
  next: T | undefined;
}

/** First in, first out; anybody may leave early. */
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

  push(entry: T): void {
    entry.previous = this.#tail;
    if (this.#tail) this.#tail.next = entry;
    else this.#head = entry;
    this.#tail = entry;
    this.#size++;
  }

  /** Puts the entry before all others. */
  unshift(entry: T): void {
    entry.next = this.#head;
    if (this.#head) this.#head.previous = entry;
    else this.#tail = entry;
    this.#head = entry;
    this.#size++;
  }

  /** The entry must stand in this queue. */
  remove(entry: T): void {
    const { previous: ahead, next: behind } = entry;
    if (ahead) ahead.next = behind;
    else this.#head = behind;
    if (behind) behind.previous = ahead;
    else this.#tail = ahead;
    entry.previous = entry.next = undefined;
    this.#size--;
  }

  /** From the head; entries may leave while they are visited, as long as it is the visited one. */
  *[Symbol.iterator](): IterableIterator<T> {
    for (let next = this.#head; next;) {
      const entry = next;
      next = entry.next;
      yield entry;
    }
  }
}
