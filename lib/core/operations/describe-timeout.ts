import { findWaitPath } from './blocking-chains.js';
import { describeCaller, formatDuration } from './describe-lock.js';
import type { Snapshot } from './inspector.js';
import { toHolderInfo } from './key-reports.js';
import type { HolderInfo, LockInspection } from './lock-info.js';
import { escapeInvisible, quote } from '../util/record-text.js';

const MAX_NAMED_HOLDERS = 3;

/**
 * Explains why a wait timed out, in whole sentences. A timeout ends a deadlock, so the locks may have changed by the
 * time they are read. The heartbeats are up to a second older, and still show the situation during the wait.
 *
 * @param heldKeys the keys that the caller held while it waited
 */
export function explainTimeout(lock: LockInspection, { byKey, now }: Snapshot, heldKeys: readonly string[]): string {
  const getRecentHolders = (key: string): HolderInfo[] =>
    (byKey.get(key)?.holders ?? []).map((report) => toHolderInfo(report, now)).filter(({ isSilent }) => !isSilent);
  const holders = lock.holders.length > 0 ? lock.holders : getRecentHolders(lock.key);
  if (holders.length === 0) return explainUnknownHolder(lock);
  const named = holders.slice(0, MAX_NAMED_HOLDERS).map(describeHolder);
  if (holders.length > named.length) named.push(`${String(holders.length - named.length)} more`);
  const heldBy = `It ${lock.holders.length > 0 ? 'is' : 'was'} held by ${named.join(', and by ')}.`;
  const cycle = findWaitPath(lock.key, heldKeys, (key) => getRecentHolders(key).flatMap(({ waitsFor }) => waitsFor));
  if (cycle) return `${heldBy} Probable deadlock: ${formatPath([...cycle, lock.key])}.`;
  const [chain] = lock.chains;
  if (!chain) return heldBy;
  const keys = chain.links.map(({ key }) => key);
  return chain.isCycle
    ? `${heldBy} Probable deadlock: ${formatPath([...keys, ...keys.slice(0, 1)])}.`
    : `${heldBy} Blocking chain: ${formatPath(keys)}.`;
}

function explainUnknownHolder({ state, gaps }: LockInspection): string {
  if (state === 'free') return 'The lock has become free since.';
  // With one of these gaps, the gap's own message gives the cause.
  const cause = gaps.some(({ code }) => code === 'noHeartbeats' || code === 'omitted')
    ? ''
    : ': the lock was granted in the last 2 s, or to a process that sends no heartbeats';
  const explanation = state === 'unknown' ? 'Its holder is unknown.' : `No heartbeat names its holder${cause}.`;
  return [explanation, ...gaps.map(({ message }) => escapeInvisible(message))].join(' ');
}

function describeHolder(holder: HolderInfo): string {
  const { host, pid, instance, ageMs, token, isSilent, heartbeatAgeMs } = holder;
  const details = [`host ${escapeInvisible(host)}`, `pid ${String(pid)}`, `instance ${escapeInvisible(instance)}`];
  details.push(`token ${token}`, `for ${formatDuration(ageMs)}`);
  if (isSilent) details.push(`last seen ${formatDuration(heartbeatAgeMs)} ago`);
  return `${describeCaller(holder)} (${details.join(', ')})`;
}

function formatPath(keys: readonly string[]): string {
  return keys.map(quote).join(' -> ');
}
