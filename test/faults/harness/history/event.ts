/** The process that the nemesis and the proxies live in. */
export const LABORATORY = 'laboratory';
/** Those that watch a processor each are called so, and its number. */
export const PROCESSOR = 'processor';

/** When, in ms of CLOCK_MONOTONIC, which is one clock for all processes of a machine; and in which process. */
interface Moment {
  readonly t: number;
  readonly process: string;
}

/** One attempt of a client to hold a key, from its asking on. */
interface OfCall {
  readonly call: string;
  readonly key: string;
}

/** When the lease ends for its holder, as far as that is known at this moment. */
export interface Bounded {
  readonly deadline: number;
  /** When its holder is told at the latest that it is lost, where the library promises that. */
  readonly safeUntil?: number;
}

/** What clients ask for, and what they are told. */
export type ClientEvent = OfCall &
  (
    | { readonly op: 'acquire'; readonly phase: 'invoke'; readonly waitMs: number }
    | ({
        readonly op: 'acquire';
        readonly phase: 'ok';
        readonly token?: string | undefined;
        /** Whose hold it is at the store, where that is known: turns of one hold have one owner. */
        readonly owner?: string | undefined;
        /** So many may hold the key at once. Absent: one. */
        readonly permits?: number | undefined;
      } & Bounded)
    | { readonly op: 'acquire'; readonly phase: 'fail'; readonly code: string }
    /** Its caller has hung up. */
    | { readonly op: 'abort' }
    /** It was used in a way that is no usual one, to the point of it. */
    | { readonly op: 'habit'; readonly habit: string }
    /** Asked at that time, or just after. */
    | ({ readonly op: 'assert'; readonly held: boolean; readonly askedAt: number } & Bounded)
    | ({ readonly op: 'lost'; readonly reason: string } & Bounded)
    | ({ readonly op: 'release'; readonly phase: 'invoke' } & Bounded)
    | { readonly op: 'release'; readonly phase: 'ok'; readonly released: boolean }
    | { readonly op: 'release'; readonly phase: 'fail'; readonly code: string }
    | { readonly op: 'write'; readonly register: RegisterKind; readonly phase: 'invoke' | 'ok' | 'refused' }
  );

/** `plain` trusts the lock; `fenced` looks at tokens. */
export type RegisterKind = 'plain' | 'fenced';

/** What one process asks of the store for a hold of its own. */
export interface StoreEvent extends Partial<Bounded> {
  readonly op: 'store';
  readonly what: 'grant' | 'renew' | 'give-back' | 'abandon';
  readonly phase: 'invoke' | 'ok' | 'no' | 'fail';
  readonly key: string;
  readonly owner: string;
  /** Of a renewal: the time that whoever decided to ask for it went by. */
  readonly decidedAt?: number;
  /** For a grant: the length of the full lease. On ZooKeeper, the part of the session that a holder may rely on. */
  readonly leaseMs?: number;
}

export type ProcessEvent =
  | { readonly op: 'process'; readonly phase: 'started' | 'closing' | 'closed' | 'ended' }
  /**
   * Timers were late by so much, up to this moment: the process was stopped, or its event loop blocked. Since they were last
   * looked at, it ran for `ranMs`, and for `queuedMs` no processor was free; where systems tell.
   */
  | { readonly op: 'late'; readonly ms: number; readonly ranMs?: number; readonly queuedMs?: number }
  /** The wall clock went so much further than the monotonic one since it was last looked at. */
  | { readonly op: 'wall'; readonly ms: number }
  /** A rejection nobody handled, an exception, a warning. */
  | { readonly op: 'trouble'; readonly what: string };

/** What the nemesis does. */
export type FaultEvent = { readonly op: 'fault'; readonly fault: string } & (
  | { readonly phase: 'begin' }
  /** How often it struck in this bout, as far as the nemesis can see. */
  | { readonly phase: 'end'; readonly struck: number }
);

/** What it did to the store, which took it so many ms, up to this moment: a part of a bout. */
export interface StrikeEvent {
  readonly op: 'strike';
  readonly what: string;
  readonly ms: number;
}

/** The harness saw this entry in a queue on the server for the first time. */
export interface QueuedEvent {
  readonly op: 'queued';
  readonly entry: string;
}

export type Happening = ClientEvent | StoreEvent | ProcessEvent | FaultEvent | StrikeEvent | QueuedEvent;
export type HistoryEvent = Moment & Happening;
