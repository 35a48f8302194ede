import { channel, type Channel } from 'node:diagnostics_channel';
import type { LostReason } from '../contract/errors.js';
import type { LockRole } from '../contract/options.js';

/** The fields that every event has. */
export interface LockEvent {
  /** The ID of the Locker. All Lockers in a process publish on the same channels. */
  readonly locker: string;
  /** The name under which the module registered the Locker. Default: `default`. */
  readonly name: string;
  /** The name of the backend. */
  readonly backend: string;
  /**
   * The `label` option. Decorators default to the key template, or to the key itself for a job or a leader. Empty for
   * other calls without a label.
   */
  readonly label: string;
}

/**
 * The wait of a call has ended. Unlike `granted` and `refused`, this event is published exactly once for each call,
 * however many keys or attempts it needed, and always in the caller's async context. A leader, a job, `once()` and
 * `refresh()` publish it each time they request their lock.
 */
export interface CallEvent extends LockEvent {
  /** The feature that requested the lock. `undefined` for an ordinary lock. */
  readonly role: LockRole | undefined;
  /** `granted` if the call holds all its keys, or if another call of a method with `batch` has run its items. */
  readonly outcome: 'granted' | 'refused';
  /** The code of the error, such as `LOCK_TIMEOUT`, if the call was refused. */
  readonly code: string | undefined;
  /** How long the call waited for its keys, in ms. */
  readonly waitedMs: number;
}

/** A caller acquired the lock on one key. A call on several keys may still be refused. See {@link CallEvent}. */
export interface GrantedEvent extends LockEvent {
  /** The fencing token of the lease. */
  readonly token: bigint;
  /** How long the caller waited for the key, in ms. */
  readonly waitedMs: number;
  /** Whether the lock was handed over within this process, without a request to the backend. */
  readonly handedOver: boolean;
}

/** A holder released its lock. */
export interface ReleasedEvent extends LockEvent {
  /** The fencing token of the lease. */
  readonly token: bigint;
  /** How long the caller held the lock, in ms. */
  readonly heldMs: number;
}

/** A caller failed to acquire a lock. */
export interface RefusedEvent extends LockEvent {
  /** The code of the caller's error, such as `LOCK_BUSY`, `LOCK_TIMEOUT`, `LOCK_ABORTED` or `LOCK_BACKEND`. */
  readonly code: string;
  /** How long the caller waited before it failed, in ms. */
  readonly waitedMs: number;
}

/** A lease ended before its holder released it. */
export interface LostEvent extends LockEvent {
  /** The fencing token of the lease. */
  readonly token: bigint;
  /** Why the lease ended. */
  readonly reason: LostReason;
}

/**
 * A lease became suspect, for example because a renewal failed or the clocks disagree. It stays suspect until the
 * backend confirms it or it is lost.
 */
export interface SuspectEvent extends LockEvent {
  /** Why the lease became suspect, such as the error of the failed renewal. */
  readonly error: unknown;
}

/**
 * A background error that no caller receives, such as a failed background release or a failed reload of a stale cache
 * value.
 */
export interface TroubleEvent extends LockEvent {
  /** The error of the background operation. */
  readonly error: unknown;
}

/**
 * A permit was granted, but another caller uses a smaller `permits` value for the same key. The smaller value applies.
 */
export interface PermitsEvent extends LockEvent {
  /** The `permits` value of this caller. */
  readonly permits: number;
  /** The smaller limit that applies. */
  readonly counted: number;
}

/**
 * A locked message handler did not run, and the message will not be delivered again. RabbitMQ routes a rejected message
 * to the queue's dead-letter exchange, if there is one.
 */
export interface DroppedEvent extends LockEvent {
  /** The class and method, for example `OrdersController.onPaid`. */
  readonly handler: string;
  /** Why the handler did not run: a LockError, or the error of a key function. */
  readonly error: unknown;
}

/** A tick of a scheduled job did not run normally in this process. A tick is a time at which the schedule is due. */
export interface TickEvent extends LockEvent {
  /**
   * - `skipped`: another process has already run the tick
   * - `takenOver`: the process that started the previous attempt died, lost the lock or was shut down, so this process
   *   runs the job
   * - `merged`: the tick became due during a run, and a newer tick runs in its place
   * - `missed`: no process started the tick in time, because none was running or because they were under load
   * - `failed`: the job threw an error, or was given up after three attempts in which the process died or lost the lock
   * - `early`: this machine's clock is more than 5 s ahead of the backend's clock
   */
  readonly what: 'skipped' | 'takenOver' | 'merged' | 'missed' | 'failed' | 'early';
  /** When the tick was due. If the event covers several ticks, this is the newest. */
  readonly tick: Date;
  /** The number of ticks that the event covers, capped at 100. */
  readonly count: number;
  /** The error, if `what` is `failed`. */
  readonly error?: unknown;
}

/**
 * A run of a scheduled job has ended, also one from `runJob()`. Only one process publishes it. An attempt that is
 * interrupted has no outcome, and no event.
 */
export interface RunEvent extends LockEvent {
  /** `done`: the job returned. `failed`: it threw an error or was revoked. `givenUp`: three attempts did not finish. */
  readonly outcome: 'done' | 'failed' | 'givenUp';
  /** When the run was due. */
  readonly tick: Date;
  /** The error, unless `outcome` is `done`. */
  readonly error?: unknown;
}

/** The event type of each channel in {@link lockChannels}. */
export interface LockEvents {
  /** The wait of a call has ended. */
  readonly call: CallEvent;
  /** A caller acquired a key. */
  readonly granted: GrantedEvent;
  /** A holder released its lock. */
  readonly released: ReleasedEvent;
  /** A caller failed to acquire a lock. */
  readonly refused: RefusedEvent;
  /** A lease ended before its holder released it. */
  readonly lost: LostEvent;
  /** The state of a lease became uncertain. */
  readonly suspect: SuspectEvent;
  /** A background operation failed. */
  readonly trouble: TroubleEvent;
  /** Callers use different `permits` for one key. */
  readonly permits: PermitsEvent;
  /** A tick of a scheduled job did not run normally in this process. */
  readonly tick: TickEvent;
  /** A run of a scheduled job has ended. */
  readonly run: RunEvent;
  /** The locked handler of an event did not run. */
  readonly dropped: DroppedEvent;
}

type Channels = { readonly [Name in keyof LockEvents]: Channel<LockEvents[Name]> };

/**
 * The `node:diagnostics_channel` channels of this package, named `nestjs-locked:<event>`. A channel costs nothing while
 * it has no subscribers, because publishers check `hasSubscribers` before they build an event.
 */
export const lockChannels: Channels = {
  call: createChannel('call'),
  granted: createChannel('granted'),
  released: createChannel('released'),
  refused: createChannel('refused'),
  lost: createChannel('lost'),
  suspect: createChannel('suspect'),
  trouble: createChannel('trouble'),
  permits: createChannel('permits'),
  tick: createChannel('tick'),
  run: createChannel('run'),
  dropped: createChannel('dropped'),
};

function createChannel<Name extends keyof LockEvents>(name: Name): Channel<LockEvents[Name]> {
  return channel(`nestjs-locked:${name}`);
}
