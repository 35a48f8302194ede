/* The wording of locks and holders in log lines. All text that comes from users or other processes is escaped. */

import type { BlockingChain, HolderInfo, LockInspection } from './lock-info.js';
import { escapeInvisible, quote } from './record-text.js';

const MAX_NAMED_HOLDERS = 3;

/** Returns a short duration, such as `850 ms`, `12.5 s`, `4 min` or `3.2 h`. */
export function formatDuration(ms: number): string {
  if (ms < 1_000) return `${String(Math.round(ms))} ms`;
  const [size, unit] = ms < 120_000 ? [1_000, 's'] : ms < 7_200_000 ? [60_000, 'min'] : [3_600_000, 'h'];
  return `${String(Number((ms / size).toFixed(1)))} ${unit}`;
}

/** Names the code that uses a lock: its method, or else its label. */
export function describeCaller(
  { method, label }: { readonly method?: string | undefined; readonly label?: string | undefined },
  fallback: string,
): string {
  if (method) return escapeInvisible(method);
  return label ? `the call ${quote(label)}` : fallback;
}

/** Says who holds the key, in whole sentences. */
export function describeHolders({ state, holders, chains, gaps }: LockInspection): string {
  if (state === 'free') return 'The lock has become free since.';
  const reasons = gaps.map(({ message }) => ` ${escapeInvisible(message)}`).join('');
  if (state === 'unknown') return `Its holder is unknown.${reasons}`;
  if (state === 'heldByUnknown')
    return `No heartbeat names its holder: the lock was granted in the last 2 s, or to a process that sends no heartbeats.${reasons}`;
  const others = holders.length - MAX_NAMED_HOLDERS;
  const named = holders.slice(0, MAX_NAMED_HOLDERS).map(describeHolder).join(', and by ');
  const [chain] = chains;
  return `It is held by ${named}${others > 0 ? `, and by ${String(others)} more` : ''}.${chain ? ` ${describeChain(chain)}` : ''}`;
}

function describeHolder(holder: HolderInfo): string {
  const { host, pid, instance, ageMs, token, isSilent, heartbeatAgeMs } = holder;
  const details = [`host ${escapeInvisible(host)}`, `pid ${String(pid)}`, `instance ${escapeInvisible(instance)}`];
  details.push(`token ${token}`, `for ${formatDuration(ageMs)}`);
  if (isSilent) details.push(`last seen ${formatDuration(heartbeatAgeMs)} ago`);
  return `${describeCaller(holder, 'a call')} (${details.join(', ')})`;
}

function describeChain({ links, isCycle }: BlockingChain): string {
  const keys = links.map(({ key }) => quote(key));
  return isCycle ? `Deadlock: ${[...keys, keys[0]].join(' -> ')}.` : `Blocking chain: ${keys.join(' -> ')}.`;
}
