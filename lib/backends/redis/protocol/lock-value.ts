/** The tokens of one grant: `first` … `first + count − 1`. */
export interface TokenBlock {
  readonly first: bigint;
  readonly count: number;
}

/** What a lock of ours holds: `<first token>.<count>.<owner>`, and its parts. */
export interface LockValue extends TokenBlock {
  readonly text: string;
  readonly owner: string;
}

const FORM = /^(\d+)\.(\d+)\./;

/** @returns `undefined` if the text is not the value of a lock */
export function parseLockValue(text: string): LockValue | undefined {
  const parts = FORM.exec(text);
  if (parts?.[1] === undefined) return undefined;
  return { text, first: BigInt(parts[1]), count: Number(parts[2]), owner: text.slice(parts[0].length) };
}
