/*
 * Interprets the results of `list()` and `inspect()` for the commands that share them. A gap in a result is a reason
 * why the result is incomplete.
 */

import { unescape } from 'node:querystring';
import { isLockError } from '../core/contract/errors.js';
import { hasUpperCaseId, lowerCaseIds } from '../core/keys/id-case.js';
import type { Locker } from '../core/locker.js';
import type { Gap, LockInspection, LockList } from '../core/operations/lock-info.js';
import { quote } from '../core/util/record-text.js';
import type { Claim } from '../core/recipes/claims/claim.js';
import { EXIT } from './exit-codes.js';
import type { Output } from './output/output.js';

/**
 * Returns the key with its IDs in lower case if that key is held, and otherwise the key as it was given. An application
 * locks an upper-case ID in lower case, unless the key belongs to a job or a leader, or the application allows
 * `key-spelling`.
 */
export async function findKeyInUse(locker: Locker, key: string): Promise<string> {
  if (!hasUpperCaseId(key)) return key;
  const lower = lowerCaseIds(key);
  const { holders, unknownHolders } = await locker.inspect(lower);
  return holders.length + unknownHolders > 0 ? lower : key;
}

/** Like {@link findKeyInUse}, for the keys that start with `prefix`. */
export async function listInEitherSpelling(
  locker: Locker,
  prefix: string | undefined,
  limit: number | undefined,
): Promise<LockList> {
  if (prefix !== undefined && hasUpperCaseId(prefix)) {
    const converted = await locker.list({ prefix: lowerCaseIds(prefix), limit });
    if (converted.locks.length > 0) return converted;
  }

  return await locker.list({ prefix, limit });
}

/** Adds the claim on the same key. A claim that cannot be read becomes a gap, so that the lock is still shown. */
export async function addClaim(
  locker: Locker,
  lock: LockInspection,
): Promise<LockInspection & { claim: Claim | undefined }> {
  try {
    return { ...lock, claim: await locker.getClaim(lock.key, { namespace: null }) };
  } catch (error) {
    if (!isLockError(error)) throw error;
    const gap = { code: 'unverified', message: `The claim could not be read. ${error.message}` } as const;
    return { ...lock, claim: undefined, gaps: [...lock.gaps, gap] };
  }
}

/** Returns the gap that shows that the backend failed. The result then proves nothing about any key. */
export function findBackendGap(gaps: readonly Gap[]): Gap | undefined {
  return gaps.find(({ code }) => code === 'noHeartbeats' || code === 'unverified');
}

export function getResultExitCode({ chains, gaps }: Pick<LockList, 'chains' | 'gaps'>): number {
  if (findBackendGap(gaps)) return EXIT.unavailable;
  return chains.some(({ isCycle }) => isCycle) ? EXIT.problem : EXIT.ok;
}

/** Warns if a key that differs only in its namespace is in use, which suggests a missing or repeated namespace. */
export async function warnAboutOtherNamespaces(locker: Locker, fullKey: string, output: Output): Promise<void> {
  const { locks } = await locker.list({ namespace: null });
  const withoutNamespace = (key: string): string => key.slice(key.indexOf(':') + 1);
  const similar = locks.find(
    ({ key }) => key !== fullKey && (withoutNamespace(key) === fullKey || withoutNamespace(fullKey) === key),
  );
  if (!similar) return;
  const key = withoutNamespace(similar.key);
  const isRepeated = fullKey === `${similar.key.slice(0, -key.length)}${similar.key}`;
  const advice = isRepeated ? `Pass the key without its namespace: ${quote(key)}.` : 'Check --namespace.';
  output.warn(`${quote(similar.key)} is in use, but this command uses ${quote(fullKey)}. ${advice}`);
}

/** Warns if a key is in use that matches once its `%XX` escapes are decoded, which suggests that a value was typed as it is. */
export async function warnAboutEscapes(
  locker: Locker,
  matches: (decodedKey: string) => boolean,
  output: Output,
): Promise<void> {
  const { locks } = await locker.list();
  const similar = locks.find(({ key }) => !matches(key) && matches(unescape(key)));
  if (!similar) return;
  output.warn(`${quote(similar.key)} is in use. A key template escapes characters such as ":" in its values.`);
}
