/** The name of the harness process, which injects the faults and runs the proxies. */
export const HARNESS = 'harness';
/** The name prefix of the CPU watcher processes. The number of the CPU follows it. */
export const CPU_WATCHER = 'cpu-watcher';

/** The process of an event, and its time in ms on CLOCK_MONOTONIC, which all processes of a machine share. */
interface EventOrigin {
  readonly t: number;
  readonly process: string;
}

/** Identifies one call, from the acquire request to the release. */
interface CallRef {
  readonly call: string;
  readonly key: string;
}

/** The end of a lease, as known at the time of the event. */
export interface LeaseBounds {
  readonly deadline: number;
  /** The latest time at which the holder must be notified of a loss, if the library guarantees one. */
  readonly safeUntil?: number;
}

/** The calls that a caller makes to the library, and their results. */
export type CallerEvent = CallRef &
  (
    | { readonly op: 'acquire'; readonly phase: 'invoke'; readonly waitMs: number }
    | ({
        readonly op: 'acquire';
        readonly phase: 'ok';
        readonly token?: string | undefined;
        /** The owner ID in the backend, if known. All turns of one hold have the same owner. */
        readonly owner?: string | undefined;
        /** How many callers may hold the key concurrently. Default: one. */
        readonly permits?: number | undefined;
      } & LeaseBounds)
    | { readonly op: 'acquire'; readonly phase: 'fail'; readonly code: string }
    /** The caller aborted the call. */
    | { readonly op: 'abort' }
    /** The call reached the situation that its scenario is meant to test. */
    | { readonly op: 'scenario'; readonly scenario: string }
    /** `assertHeld()` was called at `calledAt`, or just after. */
    | ({ readonly op: 'assert'; readonly held: boolean; readonly calledAt: number } & LeaseBounds)
    | ({ readonly op: 'lost'; readonly reason: string } & LeaseBounds)
    /** The lease was revoked. The key must stay locked until the release, or until `deadline`. */
    | { readonly op: 'revoked'; readonly token: string; readonly deadline: number }
    | ({ readonly op: 'release'; readonly phase: 'invoke' } & LeaseBounds)
    | { readonly op: 'release'; readonly phase: 'ok'; readonly released: boolean }
    | { readonly op: 'release'; readonly phase: 'fail'; readonly code: string }
    | { readonly op: 'write'; readonly register: RegisterKind; readonly phase: 'invoke' | 'ok' | 'refused' }
  );

/** The `plain` register trusts the lock. The `fenced` register checks fencing tokens. */
export type RegisterKind = 'plain' | 'fenced';

/** A request of a worker to the backend, or its outcome. The phase `no` is a busy reply or a rejected renewal. */
export interface BackendEvent extends Partial<LeaseBounds> {
  readonly op: 'backend';
  readonly request: 'grant' | 'renew' | 'release' | 'abandon';
  readonly phase: 'invoke' | 'ok' | 'no' | 'fail';
  readonly key: string;
  readonly owner: string;
  /** For a renewal: the clock reading on which the library based its decision to renew. */
  readonly decidedAt?: number;
  /** For a grant: the length of the full lease. On ZooKeeper, the part of the session that a holder may rely on. */
  readonly leaseMs?: number;
}

export type ProcessEvent =
  | { readonly op: 'process'; readonly phase: 'started' | 'closing' | 'closed' | 'ended' }
  /**
   * A timer fired `ms` late, because the process was paused or its event loop was blocked. Since the previous sample,
   * the process ran for `ranMs` and waited for a CPU for `queuedMs`. Only Linux reports these two values.
   */
  | { readonly op: 'late'; readonly ms: number; readonly ranMs?: number; readonly queuedMs?: number }
  /** The wall clock jumped by `ms` relative to the monotonic clock since the previous sample. */
  | { readonly op: 'wall'; readonly ms: number }
  /** An unhandled rejection, an uncaught exception, a process warning or a failed check of a scenario. */
  | { readonly op: 'unexpected'; readonly description: string };

/** The start or the end of an injection. */
export type FaultEvent = { readonly op: 'fault'; readonly fault: string } & (
  | { readonly phase: 'begin' }
  /** `hits` is the number of effects that the harness observed during this injection. */
  | { readonly phase: 'end'; readonly hits: number }
);

/** An action against the backend during an injection. It took `ms` and ended at the time of the event. */
export interface DisruptionEvent {
  readonly op: 'disruption';
  readonly description: string;
  readonly ms: number;
}

/** The harness saw this entry in a queue on the server for the first time. */
export interface QueuedEvent {
  readonly op: 'queued';
  readonly entry: string;
}

/** The harness is about to call `revoke()` for this grant. */
export interface RevokeEvent {
  readonly op: 'revoke';
  readonly key: string;
  readonly token: string;
}

export type EventData =
  | RevokeEvent
  | CallerEvent
  | BackendEvent
  | ProcessEvent
  | FaultEvent
  | DisruptionEvent
  | QueuedEvent;
export type HistoryEvent = EventOrigin & EventData;
