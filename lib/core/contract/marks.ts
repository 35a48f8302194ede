/** The mark of a key as it was read. */
export interface ReadMark {
  readonly text: string | undefined;
  /** The store's clock, in ms since 1970. */
  readonly now: number;
}

/**
 * What has been done under a key: a short text, which only core reads. It is no part of the key's lock, and outlives it.
 *
 * Rules, which `describeLockBackend` checks on a store that has marks:
 * - `replace` is one atomic step, and what it has put is on disk when it answers, where the store has one;
 * - it is idempotent: who repeats it because an answer was lost hears `true` again, as long as nobody has put another text;
 * - a lock of the same key, its release and its end change nothing.
 */
export interface MarkStore {
  read(key: string): Promise<ReadMark>;
  /**
   * Puts `text` where `expected` stands; `undefined`: where nothing does.
   *
   * @param keepMs the text is forgotten after so long; without it never
   * @returns whether `text` stands there now
   */
  replace(key: string, expected: string | undefined, text: string, keepMs?: number): Promise<boolean>;
}

/** The longest text that core puts there: ASCII, without control characters. */
export const MAX_MARK_LENGTH = 1_000;
