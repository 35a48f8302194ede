/*
 * Decides which spelling of a UUID or an ObjectId a Locker uses.
 *
 * - A lock uses the lower-case form, and only that. With both forms, a holder of one could wait for the other, and deadlock.
 * - If something that does not convert the key may lock it too, the lock is refused, because the two would overlap.
 * - Jobs, leaders, claims and cached values keep their spelling. For `once()`, see `once-keys.ts`.
 * - A Locker that allows `key-spelling` converts nothing.
 */

import { getSharingOption } from './backend/sharing-option.js';
import { isKeyList } from './call/acquirer.js';
import { toStoreKey } from './contract/key.js';
import { refuseUpperCaseId } from './diagnostics/id-case.js';
import { convertsIds } from './diagnostics/strict-mode.js';
import { hasUpperCaseId, lowerCaseIds } from './keys/id-case.js';
import type { LockerContext } from './lease/context.js';
import type { RecipeRegistry } from './recipes/recipe-registry.js';

export class KeySpelling {
  constructor(
    private readonly context: LockerContext,
    private readonly recipes: Pick<RecipeRegistry, 'has'>,
    private readonly defaultNamespace: string,
  ) {}

  /**
   * Returns the keys that a call locks. An invalid key is returned as it is, because the call reports it.
   *
   * @throws LockKeyError if an upper-case ID cannot be converted, unless `strict` allows that
   */
  toLockKeys(keys: string | readonly string[], namespace: string): string | readonly string[] {
    return isKeyList(keys) ? keys.map((key) => this.#toLockKey(key, namespace)) : this.#toLockKey(keys, namespace);
  }

  /**
   * Looks a key up as a lock would use it, and then as it is given, which is how a job or a leader of any process uses it.
   *
   * @param storeKey a full key, or the start of one
   * @param namespace the namespace that was added to it, which keeps its spelling
   * @returns the first result that is not empty, or else the first result
   */
  async lookUp<Result>(
    storeKey: string,
    namespace: string,
    read: (storeKey: string) => Promise<Result>,
    isEmpty: (result: Result) => boolean,
  ): Promise<Result> {
    // An operator's tool passes full keys, with `namespace: null`.
    const prefix = `${namespace || this.defaultNamespace}:`;
    const keyStart = storeKey.startsWith(prefix) ? prefix.length : 0;
    const lower = storeKey.slice(0, keyStart) + lowerCaseIds(storeKey.slice(keyStart));
    const keepsSpelling = lower === storeKey || !convertsIds(this.context.strict) || this.recipes.has(storeKey);
    if (keepsSpelling) return await read(storeKey);

    const converted = await read(lower);
    if (!isEmpty(converted)) return converted;
    const given = await read(storeKey);
    return isEmpty(given) ? converted : given;
  }

  #toLockKey(key: string, namespace: string): string {
    if (!hasUpperCaseId(key)) return key;

    const obstacle = this.#findObstacle(key, namespace);
    if (obstacle === undefined) return lowerCaseIds(key);
    refuseUpperCaseId(key, namespace, this.context.strict, obstacle);
    return key;
  }

  /** Returns the reason why the key must keep its spelling, if there is one. */
  #findObstacle(key: string, namespace: string): string | undefined {
    if (!convertsIds(this.context.strict)) return '`strict` allows `key-spelling`';
    if (this.recipes.has(toStoreKey(namespace, key))) return 'a job or a leader locks it as it is written';
    const option = getSharingOption(this.context.backend);
    return option && `the backend has the option \`${option}\`, so another library may lock it as it is written`;
  }
}
