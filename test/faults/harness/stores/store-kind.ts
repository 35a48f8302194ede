/** Ends a trouble. */
export type Undo = () => Promise<unknown>;

/** What was done to a store. */
export interface Trouble {
  /** How many connections, locks or servers it met. */
  readonly struck: number;
  readonly undo: Undo;
  /** How many ms ago it began, at most, where that is known better than by how long it took to do it. */
  readonly ms?: number;
}

/** A server, as a nemesis treats it. */
export interface Server {
  kill(): Promise<void>;
  restart(data: 'kept' | 'lost'): Promise<void>;
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void;
}

/** A store at work, which the laboratory may treat as it likes. */
export interface Store {
  readonly kind: StoreKind;
  /** @param leaseMs that sessions are to last, where leases are sessions */
  url(leaseMs: number): string;
  /** Absent where the store is no process of its own, or several. */
  readonly server?: Server | undefined;
  /** What is left of locks: keys, rows, nodes, entries of queues; without what is kept on purpose. */
  residue(): Promise<readonly string[]>;
  /** The entries of the waiters in the server's queues for these keys. */
  queued(keys: readonly string[]): Promise<readonly string[]>;
  /** Does what only this kind of store can suffer. */
  trouble(fault: string): Promise<Trouble>;
  /** What a store needs after it has lost its data: its tables. */
  prepare(): Promise<void>;
  stop(): Promise<void>;
}

/** A kind of store, before it is started. */
export interface StoreKind {
  readonly name: string;
  /** Suffers only the troubles that it was set up for, beside the usual kind of its name. */
  readonly isSpecial: boolean;
  /** Length of leases, or of sessions: short, so that faults outlast it. */
  readonly leaseMs: number;
  /** Whether a network lies before it. */
  readonly hasWire: boolean;
  readonly hasServer: boolean;
  /** The longest provisional grant that a release gives to the next waiter. Absent if the backend makes none. */
  readonly provisionalMs: number | undefined;
  /** Ids of the faults that only stores of this kind can suffer. */
  readonly troubles: readonly string[];
  start(): Promise<Store>;
}

interface Stage {
  stop(): Promise<void>;
}

/** How a kind of store is started and what it can suffer, in terms of what the specs of its backend use. */
export interface Definition<S extends Stage> {
  readonly name: string;
  readonly leaseMs: number;
  readonly hasWire: boolean;
  readonly isSpecial?: true;
  /** Whether its server is one process of several threads, which look at the clock side by side. */
  readonly hasThreads?: boolean;
  /** @param environment of the server, beside our own */
  start(environment?: NodeJS.ProcessEnv): Promise<S>;
  url(stage: S, leaseMs: number): string;
  readonly server?: (stage: S) => Server;
  residue(stage: S): Promise<readonly string[]> | readonly string[];
  readonly queue?: {
    readonly provisionalMs: number;
    entries(stage: S, keys: readonly string[]): Promise<readonly string[]>;
  };
  readonly prepare?: (stage: S) => Promise<void>;
  /** Each answers what ends it, or how much it struck where nothing has to be ended. */
  readonly troubles?: Readonly<Record<string, (stage: S) => Promise<Undo | number | Trouble>>>;
}

export function defineStore<S extends Stage>(definition: Definition<S>): StoreKind {
  const { name, leaseMs, hasWire, isSpecial = false, server, prepare, queue, troubles = {} } = definition;
  const kind: StoreKind = {
    ...{ name, leaseMs, hasWire, isSpecial, hasServer: server !== undefined, troubles: Object.keys(troubles) },
    provisionalMs: queue?.provisionalMs,
    start: async () => {
      const stage = await definition.start();
      return {
        kind,
        url: (lease) => definition.url(stage, lease),
        server: server?.(stage),
        residue: async () => await definition.residue(stage),
        queued: async (keys) => (await queue?.entries(stage, keys)) ?? [],
        trouble: async (fault) => troubleOf((await troubles[fault]?.(stage)) ?? 0),
        prepare: async () => prepare?.(stage),
        stop: () => stage.stop(),
      };
    },
  };
  return kind;
}

function troubleOf(answer: Undo | number | Trouble): Trouble {
  if (typeof answer === 'object') return answer;
  if (typeof answer === 'number') return { struck: answer, undo: () => Promise.resolve() };
  return { struck: 1, undo: answer };
}
