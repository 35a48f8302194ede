import { setImmediate } from 'node:timers/promises';
import type { AcquireRequest, Busy, Hold, LockBackend, Wish } from '../../core/contract/backend.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import { isLockError, LockBackendError } from '../../core/contract/errors.js';
import { YoungMap } from '../../core/util/young-map.js';
import { keyNames, type KeyNames } from './protocol/key-names.js';
import { type Claim, LockOperations } from './protocol/lock.operations.js';
import { checkUp, PROBE } from './protocol/redis.checkup.js';
import { RedisConnections, type ClientSource } from './client/redis.connections.js';
import { redisError } from './client/redis.errors.js';
import { RedisHold } from './redis.hold.js';
import { RedisMarks } from './redis.marks.js';
import { nameOfOwner } from './protocol/sharer.js';
import { WakeChannel, type WakeListener } from './wake-channel.js';
import { Waiter } from './waiter.js';

export interface RedisSettings {
  readonly source: ClientSource;
  /** The exact name of a key's lock in Redis. */
  readonly nameOf: (key: string) => string;
  /** Whether waiting processes queue in Redis; otherwise they poll. */
  readonly queues: boolean;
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
  readonly #waiters = new YoungMap<string, Waiter>();
  /** Owners of requests that Redis may still get from the driver, however late, although nobody waits for them any more. */
  readonly #owed = new Map<string, KeyNames>();
  #opened: LockOperations | undefined;
  #channel: WakeChannel | undefined;
  #checked: Promise<void> | undefined;

  constructor(settings: RedisSettings) {
    this.#settings = settings;
    this.#connections = new RedisConnections(settings.source, settings.minReplicas, () => this.#takeBack());
    this.ownsConnections = settings.source.given === undefined;
    this.waits = this.shares = settings.queues;
    this.maxTurns = settings.queues ? 2 ** 16 : 1;
    this.marks = new RedisMarks(
      () => this.#operations,
      (key) => this.#namesOf(key),
    );
  }

  acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const names = this.#namesOf(request.key);
    const { leaseMs, turns } = request;
    const claim: Claim = { owner: nameOfOwner(request), leaseMs, turns };
    if (!this.waits || !request.mayWait) return this.#tryOnce(names, claim);
    const channel = (this.#channel ??= this.#openChannel());
    const { owner } = claim;
    const waiter = new Waiter(names, request, claim, this.#operations, channel, () => {
      if (this.#waiters.get(owner) === waiter) this.#waiters.delete(owner);
    });
    this.#waiters.set(owner, waiter);
    return waiter.settled;
  }

  async abandon(key: string, owner: string, wish: Wish = { mode: 'exclusive' }): Promise<void> {
    await this.#leave(this.#namesOf(key), nameOfOwner({ ...wish, owner }));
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

  onLook(owner: string, inMs: number): void {
    this.#waiters.get(owner)?.lookIn(inMs);
  }

  onLive(): void {
    for (const waiter of this.#waiters.values()) waiter.look();
  }

  onRefused(): void {
    this.#settings.onWarning(
      'The Redis user may not subscribe to nestjs-locked:wake:*, so waiters poll. SECURITY.md has the rights that locks need.',
    );
    this.onLive();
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
    return (this.#opened ??= new LockOperations((lane) => this.#connections.lane(lane), {
      isCluster: this.#connections.isCluster,
      hasLanes: this.#settings.minReplicas > 0,
      gapMs: this.#settings.gapMs,
      trouble: () => this.#connections.trouble,
      address: () => this.#channel?.address ?? '',
      cuts: () => this.#connections.cuts,
    }));
  }

  async #tryOnce(names: KeyNames, claim: Claim): Promise<Hold | Busy> {
    const answer = await this.#operations.acquire(names, claim, 0);
    if (!answer.granted) return { busy: true, remainingMs: answer.remainingMs < 0 ? undefined : answer.remainingMs };
    const { value, permits, sent } = answer;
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
      await checkUp({ client, operations: this.#operations, probe: this.#namesOf(PROBE), strict, onWarning });
    } catch (error) {
      this.#checked = undefined;
      throw isLockError(error) ? error : redisError(error, undefined, this.#connections.trouble);
    }
  }

  #namesOf(key: string): KeyNames {
    return keyNames(key, this.#settings.nameOf(key), this.#connections);
  }
}
