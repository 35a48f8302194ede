import { setImmediate } from 'node:timers/promises';
import type { AcquireRequest, Busy, Hold, LockBackend, Wish } from '../../core/contract/backend.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import { isLockError, LockBackendError } from '../../core/contract/errors.js';
import { YoungMap } from '../../core/util/young-map.js';
import { createKeyNames, type KeyNames } from './protocol/key-names.js';
import { type AcquireArgs, LockOperations } from './protocol/lock.operations.js';
import { runStartupChecks, PROBE_KEY } from './protocol/startup-checks.js';
import { RedisConnections, type ClientSource } from './client/redis.connections.js';
import { toBackendError } from './client/redis.errors.js';
import { RedisHold } from './redis.hold.js';
import { RedisMarks } from './redis.marks.js';
import { encodeOwner } from './protocol/owner.js';
import { WakeChannel, type WakeListener } from './wake-channel.js';
import { RedisWaiter } from './redis.waiter.js';

export interface RedisSettings {
  readonly source: ClientSource;
  /** The exact name of a key's lock in Redis. */
  readonly toLockName: (key: string) => string;
  /** Whether waiting processes queue in Redis; otherwise they poll. */
  readonly usesQueue: boolean;
  readonly gapMs: number;
  /** How many replicas must confirm every grant and renewal. */
  readonly minReplicas: number;
  /** Whether what is only warned of otherwise is refused. */
  readonly strict: boolean;
  readonly onWarning: (message: string) => void;
}

/** Enough for all that one connection can have under way. */
const MOST_OWED = 10_000;

/** Locks of one Redis server, or of a cluster: a script grants keys in queue order, and a message wakes the next waiter. */
export class RedisBackend implements LockBackend, WakeListener {
  readonly name = 'redis';
  readonly waits: boolean;
  /** Only a queue lets nobody who wants the key alone be passed over. */
  readonly shares: boolean;
  readonly maxTurns: number;
  readonly hasTimeouts = true;
  readonly ownsConnections: boolean;
  readonly marks: RedisMarks;
  // Private to the language, not only to the compiler: who logs a backend must not log the client that it was given.
  readonly #settings: RedisSettings;
  readonly #connections: RedisConnections;
  readonly #waiters = new YoungMap<string, RedisWaiter>();
  /** Owners of requests that Redis may still get from the driver, however late, although nobody waits for them any more. */
  readonly #owed = new Map<string, KeyNames>();
  #opened: LockOperations | undefined;
  #channel: WakeChannel | undefined;
  #checked: Promise<void> | undefined;

  constructor(settings: RedisSettings) {
    this.#settings = settings;
    this.#connections = new RedisConnections(settings.source, settings.minReplicas, () => this.#takeBack());
    this.ownsConnections = settings.source.userClient === undefined;
    this.waits = this.shares = settings.usesQueue;
    this.maxTurns = settings.usesQueue ? 2 ** 16 : 1;
    this.marks = new RedisMarks(
      () => this.#operations,
      (key) => this.#namesOf(key),
    );
  }

  acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const names = this.#namesOf(request.key);
    const { leaseMs, turns } = request;
    const claim: AcquireArgs = { owner: encodeOwner(request), leaseMs, turns };
    if (!this.waits || !request.mayWait) return this.#tryOnce(names, claim);
    const channel = (this.#channel ??= this.#openChannel());
    const { owner } = claim;
    const waiter = new RedisWaiter(names, request, claim, this.#operations, channel, () => {
      if (this.#waiters.get(owner) === waiter) this.#waiters.delete(owner);
    });
    this.#waiters.set(owner, waiter);
    return waiter.result;
  }

  async abandon(key: string, owner: string, wish: Wish = { mode: 'exclusive' }): Promise<void> {
    await this.#leave(this.#namesOf(key), encodeOwner({ ...wish, owner }));
  }

  async ping(): Promise<void> {
    await (this.#checked ??= this.#checkUp());
    await this.#connections.ready();
    await this.#connections.commands.call('ping');
  }

  async close(): Promise<void> {
    const closed = new LockBackendError('The connection to Redis was closed.', {
      backend: this.name,
      outcome: 'unknown',
    });
    for (const waiter of this.#waiters.values()) waiter.fail(closed);
    // What was asked for in this tick is still to be sent.
    await setImmediate();
    this.#owed.clear();
    this.#opened = this.#channel = this.#checked = undefined;
    await this.#connections.close();
  }

  onWake(owner: string, inMs: number): void {
    this.#waiters.get(owner)?.schedulePoll(inMs);
  }

  onSubscribed(): void {
    for (const waiter of this.#waiters.values()) waiter.poll();
  }

  onSubscribeDenied(): void {
    this.#settings.onWarning(
      'The Redis user may not subscribe to nestjs-locked:wake:*, so waiters poll. SECURITY.md has the rights that locks need.',
    );
    this.onSubscribed();
  }

  async #leave(names: KeyNames, owner: string): Promise<void> {
    if (this.#owed.size < MOST_OWED) this.#owed.set(owner, names);
    await this.#operations.leave(names, owner);
    this.#owed.delete(owner);
  }

  #takeBack(): void {
    for (const [owner, names] of this.#owed) this.#leave(names, owner).catch(() => undefined);
  }

  get #operations(): LockOperations {
    return (this.#opened ??= new LockOperations((lane) => this.#connections.clientFor(lane), {
      isCluster: this.#connections.isCluster,
      hasSeparateConnections: this.#settings.minReplicas > 0,
      gapMs: this.#settings.gapMs,
      connectionError: () => this.#connections.connectionError,
      wakeAddress: () => this.#channel?.address ?? '',
      disconnectCount: () => this.#connections.disconnectCount,
    }));
  }

  async #tryOnce(names: KeyNames, claim: AcquireArgs): Promise<Hold | Busy> {
    const answer = await this.#operations.acquire(names, claim, 0);
    if (!answer.granted) return { busy: true, remainingMs: answer.remainingMs < 0 ? undefined : answer.remainingMs };
    const { value, permits, sentAt: sent } = answer;
    return new RedisHold(names, this.#operations, { value, permits, deadline: deadlineOf(sent, claim.leaseMs) });
  }

  #openChannel(): WakeChannel {
    // Asked for now: a question that comes after the close would open another connection, which nobody would close.
    const { isCluster, commands } = this.#connections;
    /** How many hear a channel; 0 where the server does not say. */
    const countOf = async (name: string): Promise<number> =>
      isCluster ? 0 : Number(await commands.call('publish', name, '').catch(() => 0));
    return new WakeChannel(this.#connections.open(), this, countOf);
  }

  /** Once, and again after it has failed. */
  async #checkUp(): Promise<void> {
    const { strict, onWarning } = this.#settings;
    const client = this.#connections.commands;
    try {
      await this.#connections.ready();
      await runStartupChecks({
        client,
        operations: this.#operations,
        probe: this.#namesOf(PROBE_KEY),
        strict,
        onWarning,
      });
    } catch (error) {
      this.#checked = undefined;
      throw isLockError(error) ? error : toBackendError(error, undefined, this.#connections.connectionError);
    }
  }

  #namesOf(key: string): KeyNames {
    return createKeyNames(key, this.#settings.toLockName(key), this.#connections);
  }
}
