import type { MarkStore, ReadMark } from '../../core/contract/marks.js';
import type { KeyNames } from './protocol/key-names.js';
import type { LockOperations } from './protocol/lock.operations.js';

/**
 * A string beside each lock, which nothing but its own time ends. It is on disk when the server's `appendfsync` has
 * written it there, as all that Redis stores.
 */
export class RedisMarks implements MarkStore {
  readonly #operations: () => LockOperations;
  readonly #namesOf: (key: string) => KeyNames;

  constructor(operations: () => LockOperations, namesOf: (key: string) => KeyNames) {
    this.#operations = operations;
    this.#namesOf = namesOf;
  }

  async read(key: string): Promise<ReadMark> {
    const { text, serverMicros } = await this.#operations().mark(this.#namesOf(key));
    return { text, now: Math.floor(serverMicros / 1000) };
  }

  async replace(key: string, expected: string | undefined, text: string, keepMs?: number): Promise<boolean> {
    const mark = await this.#operations().mark(this.#namesOf(key), { expected, text, keepMs });
    return mark.text === text;
  }
}
