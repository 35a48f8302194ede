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

/** Creates one process's wrapper around the shared backend. */
export type StoreKind = (clock: ProcessClock, real: LockBackend, storeClock: FakeClock) => FaultyStore;

export const POLLED: StoreKind = (...args) => new FaultyStore(...args);
/** Waiters queue in the backend instead of polling. */
export const QUEUED: StoreKind = (...args) => new QueueingStore(...args);

/** A simulated process with its own clock, network and `Locker`. All clients share one memory backend. */
export class Member implements Actor {
  readonly clock: ProcessClock;
  readonly network: Network;
  readonly store: FaultyStore;
  readonly locker: Locker;
  isClosing = false;
  #hasClockJumped = false;
  /** When the process last resumed after a stop, by the global clock. */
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

  get isRunning(): boolean {
    return this.clock.isRunning;
  }

  get isDead(): boolean {
    return this.clock.isDead;
  }

  isTroubledWithin(ms: number): boolean {
    return this.network.troubledAt >= this.world.mono() - ms;
  }

  stop(how: 'stopped' | 'suspended', ms: number): void {
    // A wall clock that was set back can hide a suspension, because no clock then shows the gap. Do not combine the two
    // faults.
    if (how === 'suspended' && this.#hasClockJumped) return;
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
    this.#hasClockJumped = true;
  }

  crash(): void {
    if (this.store instanceof QueueingStore) this.store.isGone = true;
    this.clock.kill();
  }
}
