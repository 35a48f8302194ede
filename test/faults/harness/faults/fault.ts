import type { OwnClock } from '../../../support/servers/own-clock.js';
import type { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import type { Excuse } from '../checker/excuses.js';
import type { HistoryEvent } from '../history/event.js';
import type { Store, StoreKind } from '../stores/store-kind.js';
import type { Team } from '../workload/team.js';
import type { Habit } from '../workload/task.js';

/** All that a nemesis can lay hands on. */
export interface Rig {
  /** Numbers in [0, 1) that the seed of the run repeats. */
  readonly random: () => number;
  readonly team: Team;
  readonly store: Store;
  /** Each process of the team reaches the store through one of its own; none where there is no wire. */
  readonly proxies: readonly TcpProxy[];
  readonly leaseMs: number;
  /** Of each process; none where the fault asks for none. */
  readonly clocks: readonly OwnClock[];
  /** Lets so many leases pass. */
  leases(from: number, to?: number): Promise<void>;
  /** One of them. */
  oneOf<T>(list: readonly T[]): T;
  /** Some place of the team. */
  place(): number;
}

/** A row of the matrix: something that goes wrong, again and again. */
export interface Fault {
  /** Row of the matrix. */
  readonly id: string;
  /** As it is called on the command line. */
  readonly name: string;
  readonly what: string;
  /** Whether stores of this kind can suffer it. */
  readonly applies: (kind: StoreKind) => boolean;
  /**
   * One bout: it begins, lasts, and is over.
   *
   * @returns how often it struck, as far as the nemesis can see
   */
  bout(rig: Rig): Promise<number>;
  /** What in a history shows that it struck, where only those can tell whom it strikes. */
  readonly isShownBy?: (event: HistoryEvent) => boolean;
  /** Whether holders stand still beyond their leases, so that some must come too late. */
  readonly stopsHolders?: true;
  /** Whether event loops are stopped or kept at work by it. */
  readonly blocksLoops?: true;
  /** Whether it takes the CPU from the workers. */
  readonly starvesWorkers?: true;
  /** What it breaks by what the kind of store is; docs/reference/faults.md says why. */
  readonly excuses?: (kind: StoreKind) => Excuse;
  /** Instead of the usual ones. */
  readonly habits?: readonly Habit[];
  /** Clients share so many keys; 2 unless told. */
  readonly leaseMs?: (kind: StoreKind) => number;
  /** Whether each process has a clock of its own, which the nemesis sets. */
  readonly ownClocks?: true;
  /** Whether nobody may lose a lease by it. */
  readonly isHarmless?: boolean;
  /** No lease may be lost, although calls may fail. `isHarmless` implies it. */
  readonly keepsLeases?: true;
  /** The run tests the backend's queue, and fails unless handoffs went through it. */
  readonly usesQueue?: true;
}

export const everywhere = ({ isSpecial }: StoreKind): boolean => !isSpecial;
export const withWire = ({ hasWire, isSpecial }: StoreKind): boolean => hasWire && !isSpecial;
export const withServer = ({ hasServer, isSpecial }: StoreKind): boolean => hasServer && !isSpecial;
export const withTrouble =
  (fault: string) =>
  ({ troubles }: StoreKind): boolean =>
    troubles.includes(fault);
