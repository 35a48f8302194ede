import type { AcquireRequest, ReleaseRequest } from '../../../core/contract/backend.js';
import { Batcher, type Operation } from './batcher.js';
import { type TokenBlock, type LockValue, parseLockValue } from './lock-value.js';
import type { KeyNames } from './key-names.js';
import type { Reply } from './run-script.js';
import type { ScriptClient } from '../client/redis.client.js';
import type { ConnectionRole } from '../client/redis.connections.js';
import { isCrossSlot, isSlotMigration, toBackendError } from '../client/redis.errors.js';
import { isSharedOwner } from './owner.js';

export interface BusyReply {
  readonly granted: false;
  /** Of the present lease; negative where it never ends. */
  readonly remainingMs: number;
  /** Held by a client that will wake nobody, and nobody of ours stands ahead. */
  readonly isHeadBehindForeignLock: boolean;
}

interface Given {
  readonly granted: true;
  readonly value: LockValue;
  /** How many permits there are at present, if somebody names fewer. */
  readonly permits: number | undefined;
}

export type AcquireReply = (BusyReply | Given) & {
  /** Monotonic time just before it was asked for. */
  readonly sentAt: number;
};

export interface MarkReply {
  readonly text: string | undefined;
  /** The server's clock, in µs. */
  readonly serverMicros: number;
}

/** A text that is to be put where the expected one stands. */
export interface MarkChange {
  readonly expected: string | undefined;
  readonly text: string;
  readonly keepMs: number | undefined;
}

export interface OperationsOptions {
  readonly isCluster: boolean;
  /** Whether each lane has a client of its own; otherwise all operations of a tick travel together. */
  readonly hasSeparateConnections?: boolean;
  /** How long the key is left free now and then for clients that poll, in ms; 0 = never. */
  readonly gapMs: number;
  /** Where this process hears of its grants; empty if it only looks. */
  readonly wakeAddress: () => string;
  /** How often connections have been cut so far: what was under way then, the driver repeats. */
  readonly disconnectCount?: () => number;
  /** Why there is no connection, where there is none. */
  readonly connectionError?: () => unknown;
}

/** `owner`: as Redis knows it. */
export type AcquireArgs = Pick<AcquireRequest, 'owner' | 'leaseMs' | 'turns'>;

/** While a cluster moves a slot, it answers only what needs no more than one key. */
const ONE_KEY = new Set(['renew', 'drop']);

type Call = readonly [name: string, ...args: (string | number)[]];

type Read<T> = (reply: Reply, sent: number) => T;

/** The vocabulary of the script, one method for each operation. */
export class LockOperations {
  readonly #batchers: Readonly<Record<ConnectionRole, Batcher>>;
  readonly #isCluster: boolean;
  /** Whether only keys of one slot may travel together: in a cluster, and behind some proxies and services. */
  #enforcesSlots: boolean;
  readonly #trouble: (() => unknown) | undefined;
  readonly #cuts: () => number;

  constructor(client: (lane: ConnectionRole) => ScriptClient, options: OperationsOptions) {
    const {
      isCluster,
      hasSeparateConnections: hasLanes = false,
      gapMs,
      wakeAddress: address,
      disconnectCount: cuts = () => 0,
      connectionError: trouble,
    } = options;
    this.#isCluster = this.#enforcesSlots = isCluster;
    this.#cuts = cuts;
    this.#trouble = trouble;
    const batcherOf = (lane: ConnectionRole): Batcher =>
      new Batcher(
        () => client(lane),
        () => `${address()}\n${String(gapMs)}\n`,
      );
    const grants = batcherOf('grants');
    this.#batchers = hasLanes
      ? { grants, renewals: batcherOf('renewals'), releases: batcherOf('releases') }
      : { grants, renewals: grants, releases: grants };
  }

  /** @param aliveMs how long a waiter keeps its place if it does not ask again; 0 = tried once, no place */
  acquire(names: KeyNames, { owner, leaseMs, turns }: AcquireArgs, aliveMs: number): Promise<AcquireReply> {
    const call: Call = [
      isSharedOwner(owner) ? 'share' : 'acquire',
      owner,
      Math.ceil(leaseMs),
      turns,
      Math.ceil(aliveMs),
    ];
    return this.#do('grants', names, call, (reply, sent) => answerOf(reply, owner, sent));
  }

  /** Gives the lock the block that a quorum has agreed on, if it is still `owner`'s. */
  raise(names: KeyNames, owner: string, { first, count }: TokenBlock): Promise<boolean> {
    return this.#do('grants', names, ['raise', owner, String(first), count], isDone);
  }

  /** @returns the monotonic time just before it was written, or `false` when the key is no longer ours */
  renew(names: KeyNames, value: string, leaseMs: number): Promise<number | false> {
    const call: Call = [isSharedOwner(value) ? 'keep' : 'renew', value, Math.ceil(leaseMs)];
    return this.#do('renewals', names, call, (reply, sent) => isDone(reply) && sent);
  }

  /** Whether others may join this one, who shares the key: it still does, and nobody waits for the key. */
  admits(names: KeyNames, value: string): Promise<boolean> {
    return this.#do('releases', names, ['admits', value], isDone);
  }

  release(names: KeyNames, value: string, { used, keepMs = 0 }: ReleaseRequest): Promise<boolean> {
    const cuts = this.#cuts();
    const keep = Math.ceil(keepMs);
    // Repeated after a cut, a release that was applied finds the key no longer ours.
    const isReleased = (reply: Reply): boolean => isDone(reply) || this.#cuts() !== cuts;
    const released = this.#do('releases', names, ['release', value, used, keep], isReleased);
    if (!this.#isCluster) return released;
    return released.catch((error: unknown) => {
      // A share is no value that stands in one key. Who gives it back tries again, until the slot has moved.
      if (!isSlotMigration(error) || isSharedOwner(value)) throw error;
      // Who waits is not told, and looks by itself.
      return this.#do('releases', names, ['drop', value, keep], isReleased);
    });
  }

  /**
   * Gives back what `owner` holds, or its place in the queue.
   *
   * @param used how many tokens of the grant may have been handed out, where that is known
   */
  leave(names: KeyNames, owner: string, used?: number): Promise<boolean> {
    return this.#do('grants', names, ['leave', owner, used ?? ''], isDone);
  }

  /** The mark of a key; after a change, if there is one, which replicas confirm as they do grants. */
  mark(names: KeyNames, change?: MarkChange): Promise<MarkReply> {
    const keys = [names.companionKey('mark')];
    if (!change) return this.#do('releases', names, ['mark'], markOf, keys);
    const { expected, text, keepMs } = change;
    const call: Call = [
      'mark',
      expected === undefined ? '' : `=${expected}`,
      `=${text}`,
      keepMs === undefined ? '' : Math.ceil(keepMs),
    ];
    return this.#do('grants', names, call, markOf, keys);
  }

  #do<T>(
    lane: ConnectionRole,
    names: KeyNames,
    call: Call,
    read: Read<T>,
    keys: readonly string[] = ONE_KEY.has(call[0]) ? [names.lock] : names.all,
  ): Promise<T> {
    return new Promise((resolve, reject) =>
      this.#submit(new Pending(lane, names, keys, call, read, resolve, reject, this.#onFailed)),
    );
  }

  #submit(operation: AnyPending): void {
    const { lane, keys, names } = operation;
    operation.isAlone = this.#enforcesSlots;
    const group = operation.isAlone ? `${keys.length === 1 ? String(keys[0]) : names.tag}:${String(keys.length)}` : '';
    // Keys that are held are not to be lost because many more are asked for.
    this.#batchers[lane].submit(group, operation, lane === 'renewals');
  }

  readonly #onFailed = (operation: AnyPending, error: unknown): void => {
    if (isCrossSlot(error) && !operation.isAlone) {
      // Who enforces slots behind a single address says so only now.
      this.#enforcesSlots = true;
      this.#submit(operation);
    } else operation.reject(toBackendError(error, operation.names.key, this.#trouble?.()));
  };
}

/** A class, because a busy process makes hundreds of thousands in a second. */
class Pending<T> implements Operation {
  previous: Operation | undefined;
  next: Operation | undefined;
  /** Whether it travels without operations on other keys. */
  isAlone = false;

  constructor(
    readonly lane: ConnectionRole,
    readonly names: KeyNames,
    readonly keys: readonly string[],
    readonly call: Call,
    private readonly read: Read<T>,
    private readonly resolve: (value: T) => void,
    readonly reject: (error: unknown) => void,
    private readonly onFailed: (operation: AnyPending, error: unknown) => void,
  ) {}

  onReply(reply: Reply, sent: number): void {
    if (reply.startsWith('-')) {
      this.onError(new Error(reply.slice(2)));
      return;
    }
    try {
      this.resolve(this.read(reply, sent));
    } catch (error) {
      // Of this one alone: others travelled with it.
      this.onError(error);
    }
  }

  onError(error: unknown): void {
    this.onFailed(this, error);
  }
}

/** Whatever it resolves to. */
type AnyPending = Pick<Pending<never>, keyof Pending<never>>;

/** What was spoilt on its way is no "no": whoever takes it for one forgets a key that the store still keeps. */
function isDone(reply: Reply): boolean {
  if (reply !== '0' && reply !== '1') throw unreadable();
  return reply === '1';
}

/** A grant names its owner: what was spoilt on its way grants nobody a key. */
function answerOf(reply: Reply, owner: string, sent: number): AcquireReply {
  if (reply.startsWith('1 ')) {
    const space = reply.indexOf(' ', 2);
    const value = parseLockValue(space < 0 ? reply.slice(2) : reply.slice(2, space));
    const permits = space < 0 ? undefined : reply.slice(space + 1);
    if (value?.owner === owner && (permits === undefined || /^\d+$/.test(permits)))
      return { granted: true, value, permits: permits === undefined ? undefined : Number(permits), sentAt: sent };
  }
  const [done, remainingMs = NaN, serverMicros = NaN, isHead] = reply.split(' ').map(Number);
  if (done !== 0 || !Number.isFinite(remainingMs + serverMicros)) throw unreadable();
  return { granted: false, remainingMs, isHeadBehindForeignLock: isHead === 1, sentAt: sent };
}

function markOf(reply: Reply): MarkReply {
  const [, serverMicros, mark] = /^1 (\d+) (|=.*)$/.exec(reply) ?? [];
  if (mark === undefined) throw unreadable();
  return { text: mark === '' ? undefined : mark.slice(1), serverMicros: Number(serverMicros) };
}

function unreadable(): Error {
  return new Error('not an answer to what was asked for');
}
