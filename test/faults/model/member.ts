import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { Locker } from '../../../lib/core/index.js';
import type { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';
import { FaultyStore, type Operation } from '../../unit/core/support/faulty-store.js';
import { QueueingStore } from '../../unit/core/support/queueing-store.js';
import type { CommandOf } from './commands.js';
import { Network, type Witness } from './network.js';
import type { Actor } from './play.js';
import { ProcessClock } from './process-clock.js';

const OPERATIONS: readonly Operation[] = ['acquire', 'renew', 'release', 'abandon', 'freed', 'ping'];

/** A kind of store, as a process sees it. */
export type StoreKind = (clock: ProcessClock, real: LockBackend, storeClock: FakeClock) => FaultyStore;

export const POLLED: StoreKind = (...parts) => new FaultyStore(...parts);
/** Waiters stand in a queue of the store. */
export const QUEUED: StoreKind = (...parts) => new QueueingStore(...parts);

/** One of several processes on one store. */
export class Member implements Actor {
  readonly clock: ProcessClock;
  readonly network: Network;
  readonly store: FaultyStore;
  readonly locker: Locker;
  isClosing = false;
  #hasJumped = false;
  /** When it last ran again after a stop, by the world's clock. */
  resumedAt = -Infinity;

  constructor(
    private readonly world: FakeClock,
    real: LockBackend,
    kind: StoreKind,
    hopMs: () => number,
    witness: Witness,
    private readonly onResumed: (member: Member) => void,
  ) {
    this.clock = new ProcessClock(world);
    this.store = kind(this.clock, real, world);
    this.network = new Network(world, this.clock, hopMs, witness, this.store.waits);
    for (const operation of OPERATIONS) this.store.always[operation] = this.network.carry;
    this.locker = new Locker(this.store, { clock: this.clock });
  }

  /** Whether its code runs at the moment. */
  get isRunning(): boolean {
    return this.clock.isRunning;
  }

  get isDead(): boolean {
    return this.clock.isDead;
  }

  /** Whether something has been wrong with it since then; a bound on how long ago, in ms. */
  isTroubledWithin(ms: number): boolean {
    return this.network.troubledAt >= this.world.mono() - ms;
  }

  stop(how: 'stopped' | 'suspended', ms: number): void {
    // Two wrongs that hide each other: no clock tells of a sleep as long as the date was set back.
    if (how === 'suspended' && this.#hasJumped) return;
    this.clock.stop(how);
    this.network.trouble(ms);
    this.world.setTimer(() => this.resume(), ms);
  }

  resume(): void {
    if (this.isRunning || this.isDead) return;
    this.network.trouble();
    this.resumedAt = this.world.mono();
    this.clock.go();
    this.onResumed(this);
  }

  cut(ms: number, repliesOnly: boolean): void {
    this.network.cut(ms, repliesOnly);
  }

  plan(command: CommandOf<'fault'>): void {
    this.network.plan(command);
  }

  jump(ms: number): void {
    this.clock.jumpWall(ms);
    this.#hasJumped = true;
  }

  crash(): void {
    if (this.store instanceof QueueingStore) this.store.isGone = true;
    this.clock.kill();
  }
}
