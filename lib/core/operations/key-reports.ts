/* Combines the heartbeats of all processes with what the backend stores for a key. */

import type { StoredHold } from '../contract/backend.js';
import { countOtherKeys, findOtherKeys } from './call-keys.js';
import {
  type HeartbeatRecord,
  type ReportedHolder,
  type ReportedWait,
  SILENT_AFTER_MS,
} from './heartbeat/heartbeat-record.js';
import type { StoredHeartbeat } from './heartbeat/heartbeat-slots.js';
import { formatHolderId, isSameGrant } from './holder-id.js';
import type { HolderInfo, LockInfo, ProcessInfo, WaiterInfo } from './lock-info.js';

/** One entry of a heartbeat (a holder or a wait), together with the heartbeat and the process that it comes from. */
export interface Report<Entry> {
  readonly entry: Entry;
  readonly record: HeartbeatRecord;
  readonly process: ProcessInfo;
}

/** What the heartbeats say about one key. Both lists are sorted oldest first. */
export interface KeyReports {
  readonly holders: Report<ReportedHolder>[];
  readonly waits: Report<ReportedWait>[];
}

/**
 * Adds the entries of one heartbeat to `byKey`. If the process is silent (its heartbeats have stopped), its waits have
 * probably ended, and are left out. Reading many heartbeats takes a while, so the age of each heartbeat is counted up
 * to its own read.
 */
export function addReports(
  byKey: Map<string, KeyReports>,
  { record, readAt }: Pick<StoredHeartbeat, 'record' | 'readAt'>,
): void {
  const process = toProcessInfo(record, readAt);
  const unsorted = new Set<KeyReports>();

  const getReports = (key: string): KeyReports => {
    let reports = byKey.get(key);
    if (reports) unsorted.add(reports);
    else byKey.set(key, (reports = { holders: [], waits: [] }));
    return reports;
  };

  for (const entry of record.holders) getReports(entry.key).holders.push({ entry, record, process });

  if (!process.isSilent) {
    for (const entry of record.waits) getReports(entry.key).waits.push({ entry, record, process });
  }

  for (const { holders, waits } of unsorted) {
    for (const list of [holders, waits]) list.sort((a, b) => a.entry.since - b.entry.since);
  }
}

/**
 * Pairs each reported holder with the stored hold that confirms it. A heartbeat is a sample, so a holder without such a
 * hold has released or lost the key since.
 */
export function matchHolds(
  holders: readonly Report<ReportedHolder>[],
  stored: readonly StoredHold[],
): Map<Report<ReportedHolder>, StoredHold> {
  const unmatched = new Set(stored);
  const matches = new Map<Report<ReportedHolder>, StoredHold>();

  // Holds without a token can match several reports. The most recent heartbeats are the most reliable.
  for (const report of holders.toSorted((a, b) => b.record.at - a.record.at)) {
    const hold = [...unmatched].find((candidate) => confirms(candidate, report));
    if (!hold) continue;
    unmatched.delete(hold);
    matches.set(report, hold);
  }

  return matches;
}

/** @param stored `undefined` if the backend could not be asked */
export function toLockInfo(
  key: string,
  { holders: reported, waits }: KeyReports,
  stored: readonly StoredHold[] | undefined,
  now: number,
): LockInfo {
  const matches = stored && matchHolds(reported, stored);
  const holders = reported.filter((report) => matches?.has(report) ?? mayStillHold(report));
  const unknownHolders = stored ? stored.length - holders.length : 0;
  const expiries = (stored ?? []).flatMap(({ remainingMs }) => remainingMs ?? []);
  const waiters = waits.map((report) => toWaiterInfo(report, now));
  const stateWithoutHolders = unknownHolders > 0 ? 'heldByUnknown' : stored ? 'free' : 'unknown';
  return {
    key,
    state: holders.length > 0 ? 'held' : stateWithoutHolders,
    holders: holders.map((report) => toHolderInfo(report, now)),
    unknownHolders,
    expiresInMs: expiries.length > 0 ? Math.ceil(Math.max(...expiries)) : undefined,
    waiters,
    waiting: waiters.reduce((sum, { count }) => sum + count, 0),
    longestWaitMs: waiters[0]?.longestWaitMs ?? 0,
  };
}

export function toHolderInfo({ entry, record, process }: Report<ReportedHolder>, now: number): HolderInfo {
  const { token, mode, permits, role, method, label, count, since, waitsFor = [], lastReader, endsAt } = entry;
  const id = formatHolderId(entry.id, lastReader);
  const command = lastReader === undefined ? undefined : record.commands?.find((each) => isSameGrant(each.id, id));
  const revoke = entry.revoke ?? command?.reason;
  return {
    ...process,
    ...{ id, token, mode, permits, role, method, label },
    callers: count,
    since: new Date(since),
    ageMs: Math.max(0, now - since),
    waitsFor: process.isSilent ? [] : waitsFor,
    otherKeys: findOtherKeys(entry, record.holders),
    otherKeyCount: countOtherKeys(entry, record.holders),
    revocation: revoke === undefined ? undefined : { reason: revoke, isConfirmed: endsAt !== undefined },
  };
}

/** Whether the lease can have lasted until now, if its process stopped renewing soon after the last heartbeat. */
export function mayStillHold({ entry, process }: Report<ReportedHolder>): boolean {
  return process.heartbeatAgeMs < entry.leaseMs + SILENT_AFTER_MS;
}

/**
 * Whether a stored hold belongs to the reported holder. A hold reserves a block of tokens, so any token of that block
 * matches. If the backend stores no token, only the mode and the age of the heartbeat can be checked.
 */
function confirms({ token, mode }: StoredHold, report: Report<ReportedHolder>): boolean {
  if (token === undefined) return mode === report.entry.mode && mayStillHold(report);
  const [first, count] = report.entry.block;
  return token >= BigInt(first) && token < BigInt(first) + BigInt(count);
}

function toWaiterInfo({ entry, process }: Report<ReportedWait>, now: number): WaiterInfo {
  const { mode, count, method, label, since } = entry;
  return { ...process, mode, count, method, label, longestWaitMs: Math.max(0, now - since) };
}

function toProcessInfo({ host, pid, instance, at }: HeartbeatRecord, now: number): ProcessInfo {
  const heartbeatAgeMs = Math.max(0, now - at);
  return {
    host,
    pid,
    instance,
    lastHeartbeat: new Date(at),
    heartbeatAgeMs,
    isSilent: heartbeatAgeMs > SILENT_AFTER_MS,
  };
}
