import type { Locker } from 'nestjs-locked/core';
import { NAMESPACE } from '../scenario.js';

/** Changes an existing mark without the Locker's knowledge, as a loss of data does. Returns its previous text. */
export async function overwriteMark(locker: Locker, name: string, text: string): Promise<string> {
  const key = `${NAMESPACE}:${name}`;
  const { text: previous } = await locker.marks!.read(key);
  if (previous === undefined) throw new Error(`The mark ${key} is missing.`);

  const isReplaced = await locker.marks!.replace(key, previous, text);
  if (!isReplaced) throw new Error(`The mark ${key} has changed since it was read.`);
  return previous;
}
