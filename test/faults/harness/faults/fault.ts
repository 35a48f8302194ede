import type { FakeWallClock } from '../../../support/servers/fake-wall-clock.js';
import type { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import type { Excuse } from '../checker/excuses.js';
import type { HistoryEvent } from '../history/event.js';
import type { RunningBackend, BackendKind } from '../backends/backend-kind.js';
import type { WorkerPool } from '../workload/worker-pool.js';
import type { Scenario } from '../workload/worker-config.js';

/** Everything that a fault can act on. */
export interface FaultContext {
  /** Returns a number in [0, 1). The run's seed determines the sequence. */
  readonly random: () => number;
  readonly pool: WorkerPool;
  readonly backend: RunningBackend;
  /** The proxy between each worker and the backend, by slot. Empty if the backend has no proxies. */
  readonly proxies: readonly TcpProxy[];
  readonly leaseMs: number;
  /** The wall clock of each worker, by slot. Empty unless the fault sets `ownClocks`. */
  readonly clocks: readonly FakeWallClock[];
  /** Sleeps for a random time between `from` and `to` leases. */
  waitLeases(from: number, to?: number): Promise<void>;
  /** Picks a random element. */
  pick<T>(list: readonly T[]): T;
  /** Picks the slot of a random worker. */
  pickSlot(): number;
}

/** A failure that the harness injects repeatedly during a run. Each fault is one row of the fault matrix. */
export interface Fault {
  /** The ID in the report, such as F01. */
  readonly id: string;
  /** The name for the `--fault` option. */
  readonly name: string;
  readonly description: string;
  /** Whether the fault can be injected on this kind of backend. */
  readonly applies: (kind: BackendKind) => boolean;
  /**
   * Performs one injection: starts the fault, waits, and ends it.
   *
   * @returns the number of effects that the harness could observe, such as killed processes or affected network chunks
   */
  inject(context: FaultContext): Promise<number>;
  /** Recognises events that prove that the fault took effect. Needed if only the affected workers can observe that. */
  readonly isEvidence?: (event: HistoryEvent) => boolean;
  /** Whether holders are paused beyond their lease, so that some must become stale. */
  readonly pausesHolders?: true;
  /** Whether the fault pauses or blocks event loops. */
  readonly blocksLoops?: true;
  /** Whether it takes the CPU from the workers. */
  readonly starvesWorkers?: true;
  /** The known limit of a backend under this fault. docs/reference/faults.md explains each limit. */
  readonly excuses?: (kind: BackendKind) => Excuse | undefined;
  /** Replaces the default scenarios of the workload. */
  readonly scenarios?: readonly Scenario[];
  /** Replaces the backend's default lease. */
  readonly leaseMs?: (kind: BackendKind) => number;
  /** Whether each worker has its own wall clock, which the fault sets. */
  readonly ownClocks?: true;
  /** Whether the fault must cause neither lost leases nor backend errors. */
  readonly isHarmless?: boolean;
  /** No lease may be lost, although calls may fail. `isHarmless` implies it. */
  readonly keepsLeases?: true;
  /** The run tests the backend's queue, and fails unless handoffs went through it. */
  readonly usesQueue?: true;
  /** Replaces members of the fault on the backends with these names. */
  readonly overrides?: Readonly<Record<string, Partial<Fault>>>;
}

export const withOverrides = (fault: Fault, { name }: BackendKind): Fault => ({ ...fault, ...fault.overrides?.[name] });

export const onAllBackends = ({ isVariant }: BackendKind): boolean => !isVariant;
export const withProxy = ({ hasProxy, isVariant }: BackendKind): boolean => hasProxy && !isVariant;
export const withServer = ({ hasServer, isVariant }: BackendKind): boolean => hasServer && !isVariant;
export const withDisruption =
  (fault: string) =>
  ({ disruptions }: BackendKind): boolean =>
    disruptions.includes(fault);
