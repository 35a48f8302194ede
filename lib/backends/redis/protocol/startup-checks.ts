import { randomUUID } from 'node:crypto';
import { isOutage, LockBackendError } from '../../../core/contract/errors.js';
import { toStoreKey } from '../../../core/contract/key.js';
import { ignoreErrors } from '../../../core/util/ignore-errors.js';
import type { KeyNames } from './key-names.js';
import type { LockOperations } from './lock.operations.js';
import { addProxyAdvice, isInfoRefusal } from './proxy-advice.js';
import type { ProbeResult, ShardProbe } from './shard-probe.js';
import type { RedisClient } from '../client/redis.client.js';
import { isCommandDenied, isKeyDenied, toBackendError } from '../client/redis.errors.js';
import type { OnWarning } from '../../../core/backend/backend-warnings.js';

/** The script needs `SET … KEEPTTL`. Redis 6.0 added it, but its first versions mishandle it in the AOF. */
const MIN_VERSION = [6, 0, 5] as const;
const CLUSTER_SLOTS = 16_384;
/** An entry of the CLUSTER SLOTS reply: a range of slots and the nodes that serve it, starting with the master. */
type SlotRange = readonly [first: number, last: number, ...nodes: unknown[]];
/** Leases use only the server's clock, but a skew this large means that a clock is wrong, which can affect tokens. */
const MAX_CLOCK_SKEW_MS = 5_000;

/** The key that the startup checks lock. It is reserved for this purpose. */
const PROBE_KEY = 'nestjs-locked:check-up';

const INFO_SOURCE = "return redis.call('info')";

/** What differs between the runs of the checks on one connection. */
export interface CheckRun {
  /** The Locker's default namespace, or an empty string. */
  readonly namespace: string;
  /** Whether the checks run in the background of an application that has already started. */
  readonly isLate: boolean;
  /** Throws if the backend has been closed, and no further request may be sent. */
  readonly assertOpen: () => void;
  readonly onWarning: OnWarning;
}

export interface StartupCheckOptions extends CheckRun {
  readonly client: RedisClient;
  readonly operations: LockOperations;
  readonly shardProbe: ShardProbe;
  readonly getKeyNames: (key: string) => KeyNames;
  /** Whether a server that may evict locks causes an error instead of a warning. */
  readonly strict: boolean;
}

/**
 * Checks for a sharding proxy, and the server's version, eviction policy, clock, cluster slots and privileges, so
 * that configuration problems show at startup instead of under load.
 *
 * A denied command fails the startup. If the user is restricted to a namespace, it only causes a warning.
 *
 * @throws LockBackendError if locks cannot work on this server, or if `strict` is set and the server may evict locks
 */
export async function runStartupChecks(options: StartupCheckOptions): Promise<void> {
  const { client, getKeyNames, namespace, onWarning } = options;
  const probing = probeForShards(options, namespace);
  const [probeResult] = await Promise.all([probing, checkMasters(options, probing)]);
  options.assertOpen();
  if (client.isCluster) await checkSlots(client, onWarning);
  const isRestricted = !(await checkPrivileges(options, getKeyNames(PROBE_KEY)));
  if (isRestricted) await checkRestrictedUser(options);
  // The test lock has just reached its server, even if the shard of the first probe is down.
  if (probeResult === 'inconclusive') await probeForShards(options, isRestricted ? namespace : '');
}

async function probeForShards(options: StartupCheckOptions, namespace: string): Promise<ProbeResult> {
  const { client, shardProbe, onWarning, assertOpen } = options;
  // A cluster rejects a script whose keys are in different slots.
  if (client.isCluster) return 'conclusive';
  const names = findProbeNames(options, namespace);
  return names ? await shardProbe.run(client, names, onWarning, assertOpen) : 'inconclusive';
}

/** Names a probe's keys after a lock in `namespace`, to which the user may be restricted. */
function findProbeNames({ getKeyNames }: StartupCheckOptions, namespace: string): KeyNames | undefined {
  // `keyOf` may refuse keys that it does not know. If it refuses the test lock too, that check reports the error.
  return ignoreErrors(() => getKeyNames(toStoreKey(namespace, PROBE_KEY)));
}

/** Runs beside the probe if possible, so that a distant server is still refused within the operation timeout. */
async function checkMasters(options: StartupCheckOptions, probing: Promise<ProbeResult>): Promise<void> {
  const { client, shardProbe, assertOpen } = options;
  // twemproxy closes the connection on INFO. A server that passes the driver's ready check does not.
  if (!client.options.enableReadyCheck) await probing;
  const masters = 'nodes' in client ? client.nodes('master') : [client];
  try {
    for (const master of masters) {
      assertOpen();
      if (!shardProbe.hasShards) await checkInfo(master, options);
      // If ioredis cannot select the database, it silently uses database 0. Selecting it again exposes the error.
      if (master.options.db) await master.call('select', master.options.db);
    }
  } catch (error) {
    // The application starts in spite of an outage, and its first lock must know about shards.
    const failsStartup = error instanceof LockBackendError && !isOutage(error);
    if (!failsStartup) await probing;
    throw error;
  }
}

/** Checks the version, the cluster mode, the eviction policy and the clock of one server, unless INFO is denied. */
async function checkInfo(master: RedisClient, options: StartupCheckOptions): Promise<void> {
  const { client, strict, isLate, onWarning, assertOpen } = options;
  const mayBeProxy = !client.isCluster && !client.options.enableReadyCheck;
  const sentAt = Date.now();
  const info = await (isLate && mayBeProxy ? readInfoInScript(options) : readInfo(master));
  const receivedAt = Date.now();
  assertOpen();
  if (info === '') return;
  const version = getInfoField(info, 'redis_version').split('.').map(Number);
  if (isTooOld(version))
    throw createStartupError(
      `Redis ${version.join('.')} is too old for locks. Upgrade to ${MIN_VERSION.join('.')} or later.`,
    );
  if (!client.isCluster && getInfoField(info, 'cluster_enabled') === '1') await assertSingleMaster(client);
  const policy = getInfoField(info, 'maxmemory_policy');
  // Without a memory limit, Redis evicts nothing under any policy.
  if (policy !== '' && policy !== 'noeviction' && getInfoField(info, 'maxmemory') !== '0') {
    const warning =
      `Redis may evict locks, because its maxmemory-policy is ${policy}. ` +
      'Set the policy to noeviction, or use another server for locks. To move the locks, stop the old processes first.';
    if (strict && !isLate) throw createStartupError(warning);
    onWarning('redis-eviction', warning);
  }
  const serverMicros = getInfoField(info, 'server_time_usec');
  const serverMs = Number(serverMicros) / 1000;
  // The server read its clock at some time between the request and the reply.
  const skewMs = serverMs - Math.min(Math.max(serverMs, sentAt), receivedAt);
  // Some Redis-compatible servers do not report their time in INFO.
  if (serverMicros !== '' && Math.abs(skewMs) > MAX_CLOCK_SKEW_MS) {
    const seconds = String(Math.round(skewMs / 1000));
    onWarning(
      'redis-clock',
      `The Redis clock differs from this host's clock by ${seconds} s. ` +
        'Fencing tokens and leases follow the Redis clock. Check the time on both hosts.',
    );
  }
}

async function readInfo(master: RedisClient): Promise<string> {
  try {
    return String(await master.call('info').catch(ignoreIfDenied));
  } catch (error) {
    throw isInfoRefusal(error) ? addProxyAdvice(toBackendError(error)) : error;
  }
}

/** Behind a twemproxy that the probe has missed, a plain INFO would leave a running application without a connection. */
async function readInfoInScript(options: StartupCheckOptions): Promise<string> {
  const { client, getKeyNames, namespace } = options;
  // A proxy needs a key to route the script.
  const { lock } = findProbeNames(options, namespace) ?? getKeyNames(PROBE_KEY);
  try {
    return String(await client.eval(INFO_SOURCE, 1, lock));
  } catch (error) {
    if (isOutage(toBackendError(error))) throw error;
    // An ACL or a compatible server may forbid INFO in scripts.
    return '';
  }
}

/** Only warns, because a user that is restricted to some keys may still be allowed all those that the application locks. */
async function checkRestrictedUser(options: StartupCheckOptions): Promise<void> {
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

/** A client without cluster support only works with a cluster that has a single master, which serves all keys. */
async function assertSingleMaster(client: RedisClient): Promise<void> {
  const ranges = (await client.call('cluster', 'slots').catch(ignoreIfDenied)) as readonly SlotRange[] | '';
  const masters = new Set((ranges || []).map(([, , master]) => String(master)));
  if (masters.size < 2) return;
  throw createStartupError(
    `This Redis server is one of ${String(masters.size)} masters of a cluster. ` +
      `Use a redis+cluster:// URL, or pass an ioredis Cluster as \`client\`.`,
  );
}

async function checkSlots(client: RedisClient, onWarning: OnWarning): Promise<void> {
  const served = Number(getInfoField(String(await client.call('cluster', 'info')), 'cluster_slots_ok'));
  if (served === CLUSTER_SLOTS) return;
  onWarning(
    'redis-missing-slots',
    `The Redis cluster serves only ${String(served)} of ${String(CLUSTER_SLOTS)} slots. ` +
      "Keys in the other slots cannot be locked. Check the cluster's nodes.",
  );
}

/**
 * Acquires, queues for, renews and releases a probe lock, so that a missing privilege shows before the first contended
 * lock.
 *
 * @returns `false` if the user may not access the keys of the probe
 */
async function checkPrivileges(options: StartupCheckOptions, probe: KeyNames): Promise<boolean> {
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

/** Returns an empty result if the user is not allowed to run the command, so that the check is skipped. */
function ignoreIfDenied(error: unknown): '' {
  if (isCommandDenied(error)) return '';
  throw error;
}

function getInfoField(info: string, name: string): string {
  return new RegExp(`^${name}:(.*?)\r?$`, 'm').exec(info)?.[1] ?? '';
}

function isTooOld([major = 0, minor = 0, patch = 0]: readonly number[]): boolean {
  // Some Redis-compatible servers report no version.
  if (major === 0) return false;
  if (major !== MIN_VERSION[0]) return major < MIN_VERSION[0];
  return minor === MIN_VERSION[1] ? patch < MIN_VERSION[2] : minor < MIN_VERSION[1];
}

function createStartupError(message: string): LockBackendError {
  return new LockBackendError(message, { backend: 'redis', outcome: 'not-applied' });
}
