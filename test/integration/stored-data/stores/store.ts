/** A dedicated database whose whole content can be saved as text, and be replaced by such a text. */
export interface Store {
  /** The URL of a user with all privileges. */
  readonly url: string;
  /** Returns one line for each table definition and for each record. */
  dump(): Promise<string[]>;
  /** Deletes all data, and then loads the lines of a dump. */
  restore(lines: readonly string[]): Promise<void>;
  stop(): Promise<void>;
}

/** Splits a line at its first space. */
export function splitFirstWord(line: string): [word: string, rest: string] {
  const [word = '', ...rest] = line.split(' ');
  return [word, rest.join(' ')];
}
