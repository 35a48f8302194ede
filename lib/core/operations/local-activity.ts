import { hostname } from 'node:os';
import type { Settings } from '../contract/options.js';
import type { HeldLease } from '../lease/held-lease.js';
import type { Waiter } from '../queue/waiter-list.js';
import type { KeyQueue } from '../queue/key-queue.js';
import type { Clock } from '../time/clock.js';
import { groupByCall } from './call-keys.js';
import type { HeartbeatRecord, ReportedHolder, ReportedWait } from './heartbeat/heartbeat-record.js';
import { type Grant, LocalGrants } from './local-grants.js';

/** Longer names are cut, so that they leave room for other entries. */
const MAX_NAME_LENGTH = 100;
export const MAX_AWAITED_KEYS = 8;

/** The callers that wait in one local queue, oldest first. */
interface Wait {
  readonly key: string;
  readonly waiters: readonly [Waiter<HeldLease>, ...Waiter<HeldLease>[]];
}

/**
 * Describes the leases and waiters of one Locker as a heartbeat record. It reads the local queues on demand, so locking
 * does no extra work.
 */
export class LocalActivity {
  readonly grants: LocalGrants;
  /**
   * The number of each call with several locks, by its oldest lease. The number stays the same between heartbeats,
   * because a changed entry would have to be written again (see `heartbeat/page-layout.ts`).
   */
  readonly #callNumbers = new WeakMap<HeldLease, number>();
  #callCount = 0;
  #sequence = 0;

  constructor(
    readonly lockerId: string,
    private readonly instance: string,
    private readonly clock: Clock,
    private readonly getQueues: () => readonly KeyQueue[],
  ) {
    this.grants = new LocalGrants(lockerId, clock, () => this.leases);
  }

  get isIdle(): boolean {
    return this.getQueues().length === 0;
  }

  /** The leases that block a key, including revoked ones whose work has not settled. */
  get leases(): HeldLease[] {
    return this.getQueues().flatMap((queue) => queue.leases);
  }

  hasEntriesOlderThan(ageMs: number): boolean {
    const latest = this.clock.mono() - ageMs;
    return this.leases.some(({ grantedAt }) => grantedAt <= latest) || this.#getWaits(latest).length > 0;
  }

  /**
   * @param at the backend's current time
   * @param minAgeMs younger leases and waits are left out
   */
  createRecord(at: number, minAgeMs = 0): HeartbeatRecord {
    const now = this.clock.mono();
    const toBackendTime = (mono: number): number => Math.round(at + mono - now);
    const grants = this.grants.list().filter(([{ grantedAt }]) => grantedAt <= now - minAgeMs);
    const waits = this.#getWaits(now - minAgeMs);
    const awaitedKeys = findAwaitedKeys(waits);
    const calls = this.#numberCalls(grants.flat());
    return {
      v: 1,
      locker: this.lockerId,
      sequence: ++this.#sequence,
      host: hostname().slice(0, MAX_NAME_LENGTH),
      pid: process.pid,
      instance: this.instance,
      at,
      omitted: 0,
      holders: grants.map((grant) => this.#describeGrant(grant, awaitedKeys, calls, toBackendTime)),
      waits: waits.flatMap((wait) => describeWait(wait, toBackendTime)).sort((a, b) => a.since - b.since),
      declined: this.grants.getDeclined(),
    };
  }

  /** Gives the leases of one call the same number. A call with a single lease gets none. */
  #numberCalls(leases: readonly HeldLease[]): Map<HeldLease, number> {
    const numbers = new Map<HeldLease, number>();

    for (const group of groupByCall(leases)) {
      const [first] = group;
      const number = this.#callNumbers.get(first) ?? this.#callCount++;
      this.#callNumbers.set(first, number);
      for (const lease of group) numbers.set(lease, number);
    }

    return numbers;
  }

  /**
   * Returns the waits that began by the monotonic time `latest`. Standbys, which wait to take over from a leader or a
   * job, are left out: they wait for as long as the leader or the job runs, and a standby process should write nothing.
   */
  #getWaits(latest: number): Wait[] {
    return this.getQueues().flatMap((queue): Wait[] => {
      const [oldest, ...others] = queue.waitingCallers.filter(({ settings }) => !settings.isStandby);
      return oldest && oldest.since <= latest ? [{ key: queue.storeKey, waiters: [oldest, ...others] }] : [];
    });
  }

  #describeGrant(
    grant: Grant,
    awaitedKeys: AwaitedKeys,
    calls: ReadonlyMap<HeldLease, number>,
    toBackendTime: (mono: number) => number,
  ): ReportedHolder {
    const [lease] = grant;
    const { hold, revocationReason } = lease;
    // An entry has one name for all of its readers, and a blocking chain needs that of a reader that waits.
    const named = grant.find(({ call }) => awaitedKeys.has(call)) ?? lease;
    const { settings } = named;
    // This runs for every lock at every heartbeat, and a spread would be much slower.
    const { mode, method, label, permits } = describeCall(settings);
    return {
      key: lease.storeKey,
      mode,
      method,
      label,
      permits,
      count: grant.length,
      since: toBackendTime(lease.grantedAt),
      id: this.grants.getId(grant),
      lastReader: lease.isReadLock ? this.grants.numberReaders(grant) : undefined,
      token: String(lease.token),
      block: [String(hold.first), hold.count],
      leaseMs: Math.ceil(lease.lengthMs),
      role: settings.role,
      waitsFor: getWaitsFor(grant, awaitedKeys),
      call: calls.get(named),
      revoke: revocationReason,
      endsAt: revocationReason === undefined ? undefined : toBackendTime(lease.heldUntil),
    };
  }
}

/** For each call, the keys that it or the code that runs under its leases waits for. */
type AwaitedKeys = ReadonlyMap<object | undefined, ReadonlySet<string>>;

function findAwaitedKeys(waits: readonly Wait[]): AwaitedKeys {
  const awaitedKeys = new Map<object | undefined, Set<string>>();

  const add = (call: object | undefined, key: string): void => {
    const keys = awaitedKeys.get(call) ?? new Set();
    if (keys.size < MAX_AWAITED_KEYS) awaitedKeys.set(call, keys.add(key));
  };

  for (const { key, waiters } of waits) {
    for (const { call } of waiters) {
      // A trial is a single attempt, for example on all keys of a call at once. If one key is busy, the call releases
      // the others instead of waiting with them.
      if (call.trialUntil === undefined) add(call, key);
      for (let scope = call.held; scope; scope = scope.outer) add(scope.leases[0]?.call, key);
    }
  }

  return awaitedKeys;
}

function getWaitsFor(grant: Grant, awaitedKeys: AwaitedKeys): string[] | undefined {
  if (!grant.some(({ call }) => awaitedKeys.has(call))) return undefined;

  const keys = new Set(grant.flatMap(({ call }) => [...(awaitedKeys.get(call) ?? [])]));
  return [...keys].slice(0, MAX_AWAITED_KEYS);
}

/** Returns one entry for each method or label whose callers wait in the queue. */
function describeWait({ key, waiters }: Wait, toBackendTime: (mono: number) => number): ReportedWait[] {
  const entries = new Map<string, ReportedWait>();

  for (const { settings, since } of waiters) {
    const { mode, method, label, permits } = describeCall(settings);
    const name = JSON.stringify([method, label]);
    const { count = 0, since: oldest = toBackendTime(since) } = entries.get(name) ?? {};
    entries.set(name, { key, mode, method, label, permits, count: count + 1, since: oldest });
  }

  return [...entries.values()];
}

function describeCall({ mode, method, label, permits }: Settings): Omit<ReportedWait, 'key' | 'count' | 'since'> {
  return {
    mode,
    method: method?.slice(0, MAX_NAME_LENGTH),
    label: label.slice(0, MAX_NAME_LENGTH) || undefined,
    permits: permits === Infinity ? undefined : permits,
  };
}
