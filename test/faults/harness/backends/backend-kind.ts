/** Ends a disruption. */
export type Undo = () => Promise<unknown>;

/** The result of a backend-specific fault. */
export interface Disruption {
  /** How many connections, locks or servers were affected. */
  readonly hits: number;
  readonly undo: Undo;
  /** An upper bound on how many ms ago the disruption began. Default: the duration of the call that caused it. */
  readonly ms?: number;
}

/** The operations that faults perform on a server process. */
export interface Server {
  kill(): Promise<void>;
  restart(data: 'kept' | 'lost'): Promise<void>;
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void;
}

/** A started backend that belongs to the harness, so faults may damage it. */
export interface RunningBackend {
  readonly kind: BackendKind;
  /** @param leaseMs the session timeout, for backends whose leases are sessions */
  url(leaseMs: number): string;
  /** Absent if the backend has no server process, or several. */
  readonly server?: Server | undefined;
  /** Lists leftover locks: keys, rows, znodes and queue entries. Excludes data that is kept on purpose. */
  residue(): Promise<readonly string[]>;
  /** The entries of the waiters in the server's queues for these keys. */
  queued(keys: readonly string[]): Promise<readonly string[]>;
  /** Injects the backend-specific fault with this ID. */
  disrupt(fault: string): Promise<Disruption>;
  /** Recreates the tables after the backend has lost its data. */
  prepare(): Promise<void>;
  stop(): Promise<void>;
}

/** Describes a backend and starts it. */
export interface BackendKind {
  readonly name: string;
  /**
   * Whether this is an additional setup of a backend, such as Redis Sentinel. A variant only runs its own
   * `disruptions`.
   */
  readonly isVariant: boolean;
  /** The default lease or session timeout. It is short, so that faults outlast it. */
  readonly leaseMs: number;
  /** Whether each worker connects through a TCP proxy, which network faults need. */
  readonly hasProxy: boolean;
  readonly hasServer: boolean;
  /** Whether the backend is an adapter for the compare-and-swap backend, which has known limits of its own. */
  readonly usesCompareAndSwap: boolean;
  /** The longest provisional grant that a release gives to the next waiter. Absent if the backend makes none. */
  readonly provisionalMs: number | undefined;
  /** The IDs of the backend-specific faults that this backend implements. */
  readonly disruptions: readonly string[];
  start(): Promise<RunningBackend>;
}

interface Fixture {
  stop(): Promise<void>;
}

/** Defines a backend for the harness on top of the fixture that its other specs use. */
export interface BackendDefinition<S extends Fixture> {
  readonly name: string;
  readonly leaseMs: number;
  readonly hasProxy: boolean;
  readonly isVariant?: true;
  readonly usesCompareAndSwap?: true;
  /** Whether the server is one process with several threads that read the clock concurrently. */
  readonly hasThreads?: boolean;
  /** @param environment additional environment variables for the server */
  start(environment?: NodeJS.ProcessEnv): Promise<S>;
  url(fixture: S, leaseMs: number): string;
  readonly server?: (fixture: S) => Server;
  residue(fixture: S): Promise<readonly string[]> | readonly string[];
  readonly queue?: {
    readonly provisionalMs: number;
    entries(fixture: S, keys: readonly string[]): Promise<readonly string[]>;
  };
  readonly prepare?: (fixture: S) => Promise<void>;
  /**
   * The backend-specific faults, by ID. Each returns an undo function, the number of hits if there is nothing to undo,
   * or both.
   */
  readonly disruptions?: Readonly<Record<string, (fixture: S) => Promise<Undo | number | Disruption>>>;
}

export function defineBackend<S extends Fixture>(definition: BackendDefinition<S>): BackendKind {
  const { name, leaseMs, hasProxy, isVariant = false, server, prepare, queue, disruptions = {} } = definition;
  const kind: BackendKind = {
    ...{ name, leaseMs, hasProxy, isVariant, hasServer: server !== undefined, disruptions: Object.keys(disruptions) },
    provisionalMs: queue?.provisionalMs,
    usesCompareAndSwap: definition.usesCompareAndSwap ?? false,
    start: async () => {
      const fixture = await definition.start();
      return {
        kind,
        url: (lease) => definition.url(fixture, lease),
        server: server?.(fixture),
        residue: async () => await definition.residue(fixture),
        queued: async (keys) => (await queue?.entries(fixture, keys)) ?? [],
        disrupt: async (fault) => toDisruption((await disruptions[fault]?.(fixture)) ?? 0),
        prepare: async () => prepare?.(fixture),
        stop: () => fixture.stop(),
      };
    },
  };
  return kind;
}

function toDisruption(result: Undo | number | Disruption): Disruption {
  if (typeof result === 'object') return result;
  if (typeof result === 'number') return { hits: result, undo: () => Promise.resolve() };
  return { hits: 1, undo: result };
}
