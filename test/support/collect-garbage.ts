import { setTimeout as pause } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** An unreachable value occasionally survives the first few collections. */
const MAX_COLLECTIONS = 20;

setFlagsFromString('--expose-gc');

export const collectGarbage = runInNewContext('gc') as () => void;

/** Collects garbage until the targets are gone, and returns the references of those that are still kept alive. */
export async function findSurvivors(refs: WeakRef<object>[]): Promise<WeakRef<object>[]> {
  let survivors = refs;
  for (let count = 0; count < MAX_COLLECTIONS && survivors.length > 0; count++) {
    // A WeakRef keeps its target until the current task ends.
    await pause(1);
    collectGarbage();
    survivors = survivors.filter((ref) => ref.deref() !== undefined);
  }
  return survivors;
}
