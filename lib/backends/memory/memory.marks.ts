import type { Clock } from '../../core/util/clock.js';
import type { MarkStore, ReadMark } from '../../core/contract/marks.js';

interface Mark {
  readonly text: string;
  /** In ms since 1970. */
  readonly endsAt: number;
}

/** Marks of one process: they are gone when it ends. */
export class MemoryMarks implements MarkStore {
  readonly #clock: Pick<Clock, 'wall'>;
  readonly #marks = new Map<string, Mark>();

  constructor(clock: Pick<Clock, 'wall'>) {
    this.#clock = clock;
  }

  read(key: string): Promise<ReadMark> {
    const now = this.#clock.wall();
    return Promise.resolve({ text: this.#textOf(key, now), now });
  }

  replace(key: string, expected: string | undefined, text: string, keepMs = Infinity): Promise<boolean> {
    const now = this.#clock.wall();
    const found = this.#textOf(key, now);
    if (found === expected) this.#marks.set(key, { text, endsAt: now + keepMs });
    return Promise.resolve(found === expected || found === text);
  }

  #textOf(key: string, now: number): string | undefined {
    const mark = this.#marks.get(key);
    if (mark === undefined || now < mark.endsAt) return mark?.text;
    this.#marks.delete(key);
    return undefined;
  }
}
