import { channel, type Channel } from 'node:diagnostics_channel';
import type { LostReason } from '../contract/errors.js';

/** The fields of every event. The default label is the key template, or the key itself for a job or a leader. */
export interface LockEvent {
  /** Id of the Locker: the channels are shared by the whole process. */
  readonly locker: string;
  /** Name under which the module registered it; `default` unless told. */
  readonly name: string;
  /** Name of the store. */
  readonly backend: string;
  /** Template of the key, or the label the caller gave; empty for calls without one. */
  readonly label: string;
}

export interface GrantedEvent extends LockEvent {
  readonly token: bigint;
  readonly waitedMs: number;
  /** Whether it was passed on inside this process, without asking the store. */
  readonly handedOver: boolean;
}
export interface ReleasedEvent extends LockEvent {
  readonly token: bigint;
  readonly heldMs: number;
}
export interface RefusedEvent extends LockEvent {
  /** Code of the error the caller got: `LOCK_BUSY`, `LOCK_TIMEOUT`, `LOCK_ABORTED`, `LOCK_BACKEND` … */
  readonly code: string;
  readonly waitedMs: number;
}
export interface LostEvent extends LockEvent {
  readonly token: bigint;
  readonly reason: LostReason;
}
/** A renewal failed, the clocks disagree: the lease is in doubt until the store has answered. */
export interface SuspectEvent extends LockEvent {
  readonly error: unknown;
}
/**
 * Something failed where no caller was told: a release in the background, for example, or the load of a value that is returned while
 * it is stale.
 */
export interface TroubleEvent extends LockEvent {
  readonly error: unknown;
}

/** A permit was granted, and another caller names fewer permits for the same key: its number counts. */
export interface PermitsEvent extends LockEvent {
  /** What the caller named. */
  readonly permits: number;
  readonly counted: number;
}

/** A tick of a job was not simply done. A tick is a time at which the schedule is due. */
export interface TickEvent extends LockEvent {
  /**
   * - `skipped`: another process has done it
   * - `takenOver`: the process that had begun it died, lost the lock, or was shut down
   * - `merged`: it came due during a run, and a newer tick runs in its place
   * - `missed`: it came due when no process was there
   * - `failed`: the job threw an error, or was given up after three processes had died, or lost the lock, while they ran it
   * - `early`: the clock of this machine is more than 5 s ahead of the store's
   */
  readonly what: 'skipped' | 'takenOver' | 'merged' | 'missed' | 'failed' | 'early';
  /** When it was due. If the event is about several ticks: the newest one. */
  readonly tick: Date;
  /** How many ticks the event is about; at most 100 are counted. */
  readonly count: number;
  readonly error?: unknown;
}

export interface LockEvents {
  readonly granted: GrantedEvent;
  readonly released: ReleasedEvent;
  readonly refused: RefusedEvent;
  readonly lost: LostEvent;
  readonly suspect: SuspectEvent;
  readonly trouble: TroubleEvent;
  readonly permits: PermitsEvent;
  readonly tick: TickEvent;
}

type Channels = { readonly [Name in keyof LockEvents]: Channel<unknown, LockEvents[Name]> };

/**
 * diagnostics_channel channels, named `nestjs-locked:<event>`. Each is free while nobody subscribes:
 * look at `hasSubscribers` before an event is built.
 */
export const lockChannels: Channels = {
  granted: channelOf('granted'),
  released: channelOf('released'),
  refused: channelOf('refused'),
  lost: channelOf('lost'),
  suspect: channelOf('suspect'),
  trouble: channelOf('trouble'),
  permits: channelOf('permits'),
  tick: channelOf('tick'),
};

function channelOf<Name extends keyof LockEvents>(name: Name): Channel<unknown, LockEvents[Name]> {
  return channel(`nestjs-locked:${name}`) as Channel<unknown, LockEvents[Name]>;
}
