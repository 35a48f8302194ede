/** The fencing tokens of one grant: `first` … `first + count − 1`. */
export interface TokenBlock {
  readonly first: bigint;
  readonly count: number;
}

/** A parsed lock value. `text` has the format `<first token>.<count>.<owner>`. */
export interface LockValue extends TokenBlock {
  readonly text: string;
  readonly owner: string;
}

const TOKEN_PREFIX = /^(\d+)\.(\d+)\./;

/** @returns `undefined` if the text is not a lock value of this library */
export function parseLockValue(text: string): LockValue | undefined {
  const parts = TOKEN_PREFIX.exec(text);
  if (parts?.[1] === undefined) return undefined;
  return { text, first: BigInt(parts[1]), count: Number(parts[2]), owner: text.slice(parts[0].length) };
}
