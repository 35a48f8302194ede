// Finds a resource that is locked under two keys: `ticket:19%3A30` from a template, and `ticket:19:30` from code that
// does not escape. The check warns if two calls each lock only one spelling, because they do not exclude each other. A
// call that holds both is safe.
//
// An escaped key contains `%` and fits a template, so it is recognised at once, and its other spelling is watched from
// then on. An unescaped key looks like any other, and its template may not have run yet. The latest keys are therefore
// kept in a ring, which is searched only when a new escaped key appears.
//
// The check compares only the calls of one process that use the same backend object and namespace. It remembers the last
// 1,000 escaped keys, and the last 1,000 other keys. It has two further limits:
// - It ignores a plain key that a template in use could have built. With `order:<id>:<part>`, that includes
//   `order:19:30`. It also includes a plain key whose ID is already escaped, such as `order:19%3A30`.
// - It cannot tell that the plain key `order:7:items` names another resource than the ID `7:items` in `order:<id>`, and
//   warns by mistake. Building that key with `formatKey` avoids the warning.

import { MAX_KEY_BYTES } from '../contract/key.js';
import { KeyFormat } from '../keys/key-format.js';
import { quote } from '../util/record-text.js';
import { warnOnce } from '../warnings/warn.js';

const MAX_REMEMBERED_KEYS = 1_000;

interface Spellings {
  readonly escaped: string;
  readonly unescaped: string;
  readonly format: KeyFormat;
}

interface WatchedKey extends Spellings {
  /** Whether a call has locked the escaped spelling without the other. */
  readonly wasAlone: boolean;
}

/** Tells whether the current async context holds a key, given with its namespace. */
type Holds = (storeKey: string) => boolean;

/** Leases, claims and cache entries do not exclude each other, so their keys are not compared. */
export type EscapingChecks = Readonly<Record<'leases' | 'claims' | 'caches', EscapingCheck>>;

const checksByBackend = new WeakMap<object, EscapingChecks>();

/** The Lockers of one backend share their checks. */
export function getEscapingChecks(backend: object): EscapingChecks {
  const checks = checksByBackend.get(backend) ?? {
    leases: new EscapingCheck(),
    claims: new EscapingCheck(),
    caches: new EscapingCheck(),
  };
  checksByBackend.set(backend, checks);
  return checks;
}

export class EscapingCheck {
  /** By unescaped key and then by namespace, oldest first. */
  readonly #watched = new Map<string, Map<string, WatchedKey>>();
  #watchedCount = 0;
  readonly #recentKeys: string[] = [];
  readonly #recentNamespaces: string[] = [];
  #nextIndex = 0;

  /** Takes the keys of one call. It ignores invalid ones, which the call reports itself. */
  check(keys: unknown, namespace: string, holds?: Holds): void {
    if (Array.isArray(keys)) {
      this.#checkList(keys.filter(mayBeKey), namespace, holds);
    } else if (mayBeKey(keys)) {
      const spellings = findSpellings(keys);
      if (spellings) this.#onEscaped(spellings, namespace, !isHeld(spellings.unescaped, namespace, holds));
      else this.#onUnescaped(keys, namespace, holds);
    }
  }

  #checkList(keys: readonly string[], namespace: string, holds: Holds | undefined): void {
    const allSpellings = keys.flatMap((key) => findSpellings(key) ?? []);
    let otherKeys: Iterable<string> = keys;
    if (allSpellings.length > 0) {
      const [all, others] = [new Set(keys), new Set(keys)];

      for (const spellings of allSpellings) {
        const { escaped, unescaped } = spellings;
        this.#onEscaped(spellings, namespace, !all.has(unescaped) && !isHeld(unescaped, namespace, holds));
        others.delete(escaped);
        others.delete(unescaped);
      }

      otherKeys = others;
    }

    for (const key of otherKeys) this.#onUnescaped(key, namespace, holds);
  }

  #onUnescaped(key: string, namespace: string, holds: Holds | undefined): void {
    const watched = this.#watchedCount > 0 ? this.#watched.get(key)?.get(namespace) : undefined;
    if (watched && isHeld(watched.escaped, namespace, holds)) return;
    if (watched?.wasAlone) report(watched);
    this.#recentKeys[this.#nextIndex] = key;
    this.#recentNamespaces[this.#nextIndex] = namespace;
    this.#nextIndex = (this.#nextIndex + 1) % MAX_REMEMBERED_KEYS;
  }

  #onEscaped(spellings: Spellings, namespace: string, isAlone: boolean): void {
    const { unescaped } = spellings;
    const byNamespace = this.#watched.get(unescaped) ?? new Map<string, WatchedKey>();
    const previous = byNamespace.get(namespace);
    if (previous?.wasAlone) return;
    this.#watched.set(unescaped, byNamespace.set(namespace, { ...spellings, wasAlone: isAlone }));
    if (!previous && ++this.#watchedCount > MAX_REMEMBERED_KEYS) this.#forgetOldest();

    if (isAlone && this.#recentKeys.some((key, i) => key === unescaped && this.#recentNamespaces[i] === namespace)) {
      report(spellings);
    }
  }

  #forgetOldest(): void {
    const [oldest = ''] = this.#watched.keys();
    this.#watchedCount -= this.#watched.get(oldest)?.size ?? 0;
    this.#watched.delete(oldest);
  }
}

function mayBeKey(key: unknown): key is string {
  return typeof key === 'string' && key.length <= MAX_KEY_BYTES;
}

function isHeld(key: string, namespace: string, holds: Holds | undefined): boolean {
  return holds?.(namespace === '' ? key : `${namespace}:${key}`) ?? false;
}

/** Returns `undefined` unless `key` has an escaped value. */
function findSpellings(key: string): Spellings | undefined {
  if (!key.includes('%')) return undefined;

  for (const format of KeyFormat.listUsed()) {
    const unescaped = format.unescape(key);
    if (unescaped !== undefined && unescaped !== key) return { escaped: key, unescaped, format };
  }

  return undefined;
}

function report({ escaped, unescaped, format }: Spellings): void {
  // `order:7:items` is no mistake if it comes from `order:<id>:items`, even if `order:<id>` has had the ID `7:items`.
  for (const other of KeyFormat.listUsed()) if (other.unescape(unescaped) !== undefined) return;
  warnOnce(
    'key-escaped-and-unescaped',
    `This process has locked both ${quote(escaped)} and ${quote(unescaped)}. This is unsafe if they name one resource, because they are different locks: a key template and formatKey escape their values, and a plain string does not. Build the key with formatKey\`${format.toString()}\`. While older processes run, lock both spellings in one call. An existing once(), job or claim key must keep its spelling.`,
    format.toString(),
  );
}
