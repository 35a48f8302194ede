/** What a process of the laboratory is told when it starts. */
export interface Task {
  /** Its name in the history. */
  readonly process: string;
  /** File for its part of the history. */
  readonly history: string;
  readonly url: string;
  readonly leaseMs: number;
  readonly waitMs: number;
  readonly keys: readonly string[];
  /** How many clients it has, each of which takes one lock after another. */
  readonly clients: number;
  readonly seed: number;
  /** To begin with. */
  readonly manner: Manner;
}

/** How clients use locks; the more often a habit is named, the more often it is followed. */
export type Habit =
  | 'plain'
  | 'tries'
  | 'aborts'
  | 'reads'
  | 'permits'
  | 'throws'
  | 'releases-twice'
  | 'joins'
  | 'never-settles';

/** How the clients of a process behave, from now on. */
export interface Manner {
  readonly habits: readonly Habit[];
  /** How often, of 1, a client thinks for as long as a lease or two while it holds a key. */
  readonly longThoughts: number;
}

/** What a worker does for `ms` right after its next handoff: stop itself, block its event loop, or just hold the key. */
export interface AtHandoff {
  readonly action: 'pause' | 'block' | 'hold';
  readonly ms: number;
}

/** What a process may be told while it is at work. */
export type Order =
  | { readonly manner: Manner }
  /** Its event loop stands still. */
  | { readonly blockMs: number }
  /** `null` cancels the previous order. */
  | { readonly atHandoff: AtHandoff | null }
  /** An entry that the harness has seen in a queue on the server. */
  | { readonly queued: string }
  /** It ends as a program does that nobody has told about shutdown hooks. */
  | { readonly exit: true }
  | { readonly close: true };
