/* The startup checks of the Redis user's ACL: which commands it may run, and on which keys. */

import { randomUUID } from 'node:crypto';
import { LockBackendError } from '../../../core/contract/errors.js';
import { toStoreKey } from '../../../core/contract/key.js';
import type { KeyNames } from './key-names.js';
import { isCommandDenied, isKeyDenied } from '../client/error.kinds.js';
import { createStartupError, PROBE_KEY, type StartupCheckOptions } from './check-run.js';

/**
 * Acquires, queues for, renews and releases a probe lock, so that a missing privilege shows before the first contended
 * lock.
 *
 * @returns `false` if the user may not access the keys of the probe
 */
export async function checkPrivileges(options: StartupCheckOptions, probe: KeyNames): Promise<boolean> {
  const { operations, assertOpen } = options;
  const [holder, waiter] = [randomUUID(), randomUUID()];
  const request = { leaseMs: 1_000, turns: 1 };

  try {
    // Two round trips, because all checks together must fit into one operation timeout, also on a distant server.
    const [held] = await Promise.all([
      operations.acquire(probe, { ...request, owner: holder }, 0),
      operations.acquire(probe, { ...request, owner: waiter }, request.leaseMs),
    ]);
    assertOpen();

    await Promise.all([
      held.granted && operations.renew(probe, held.value.text, request.leaseMs),
      operations.leave(probe, holder),
      operations.leave(probe, waiter),
    ]);
    return true;
  } catch (error) {
    if (isKeyDenied(getCauseText(error))) return false;

    const denied = isCommandDenied(getCauseText(error)) ? await findDeniedCommands(options, probe) : [];
    if (denied.length === 0) throw error;
    throw createStartupError(
      `The Redis user is not allowed to run ${denied.join(', ')}. SECURITY.md lists the required privileges.`,
    );
  }
}

/** Only warns, because a user that is restricted to some keys may still be allowed all those that the application locks. */
export async function checkRestrictedUser(options: StartupCheckOptions): Promise<void> {
  const { client, getKeyNames, namespace, onWarning } = options;
  const probe = getKeyNames(toStoreKey(namespace, PROBE_KEY));

  try {
    if (namespace !== '' && (await checkPrivileges(options, probe))) return;
  } catch (error) {
    if (!(error instanceof LockBackendError) || error.transient) throw error;
    onWarning('redis-commands-denied', error.message);
    return;
  }

  const { keyPrefix = '' } = client.options;
  const locks = `${probe.lock.slice(0, Math.max(0, probe.lock.indexOf(PROBE_KEY)))}*`;
  const patterns = `~${keyPrefix}${locks} ~${keyPrefix}nestjs-locked:*${namespace === '' ? '' : locks}`;
  onWarning(
    'redis-keys-denied',
    `The Redis user is not allowed to access the keys of a test lock, so your locks will probably fail. Add the patterns \`${patterns}\` to its ACL.`,
  );
}

/** Tries each command directly, because a script's ACL error does not say which command was denied. */
async function findDeniedCommands(
  { client, assertOpen }: StartupCheckOptions,
  { all: [lock, , queue, waiters] }: KeyNames,
): Promise<string[]> {
  const commands: readonly (readonly [string, ...(string | number)[]])[] = [
    ['time'],
    ['mget', lock],
    ['get', lock],
    ['set', lock, '', 'XX', 'PX', 1],
    ['del', lock],
    ['pttl', lock],
    ['pexpire', lock, 1],
    ['publish', 'nestjs-locked:wake:probe', ''],
    ['zadd', queue, 'XX', 0, ''],
    ['zrange', queue, 0, 0],
    ['zscore', queue, ''],
    ['zrem', queue, ''],
    ['hset', waiters, '', ''],
    ['hget', waiters, ''],
    ['hexists', waiters, ''],
    ['hdel', waiters, ''],
  ];

  const denied: string[] = [];

  for (const [command, ...args] of commands) {
    assertOpen();
    const reply = await client.call(command, ...args).catch((error: unknown) => String(error));
    if (isCommandDenied(reply)) denied.push(command);
  }

  return denied;
}

function getCauseText(error: unknown): string {
  return error instanceof LockBackendError ? String(error.cause) : '';
}
