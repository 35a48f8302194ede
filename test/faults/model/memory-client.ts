import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { Locker } from '../../../lib/core/index.js';
import type { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';
import { FaultyBackend, type Operation } from '../../support/core/faulty-backend.js';
import { QueueingBackend } from '../../support/core/queueing-backend.js';
import type { CommandOf } from './commands.js';
import type { ModelClient } from './model-runner.js';
import { Network, type CallObserver } from './network.js';
import { ProcessClock } from './process-clock.js';

const OPERATIONS: readonly Operation[] = ['acquire', 'renew', 'release', 'abandon', 'freed', 'admits', 'ping'];

/** Creates one process's wrapper around the shared backend. */
export type BackendWrapperFactory = (
  clock: ProcessClock,
  sharedBackend: LockBackend,
  backendClock: FakeClock,
) => FaultyBackend;

export const POLLED: BackendWrapperFactory = (...args) => new FaultyBackend(...args);
/** Waiters queue in the backend instead of polling. */
export const QUEUED: BackendWrapperFactory = (...args) => new QueueingBackend(...args);

/** A simulated process with its own clock, network and `Locker`. All clients share one memory backend. */
export class MemoryClient implements ModelClient {
  readonly clock: ProcessClock;
  readonly network: Network;
  readonly backend: FaultyBackend;
  readonly locker: Locker;
  isClosing = false;
  #hasClockJumped = false;
  /** When the process last resumed after a stop, by the global clock. */
  resumedAt = -Infinity;

  constructor(
    private readonly globalClock: FakeClock,
    sharedBackend: LockBackend,
    createWrapper: BackendWrapperFactory,
    latencyMs: () => number,
    observer: CallObserver,
    private readonly onResumed: (client: MemoryClient) => void,
  ) {
    this.clock = new ProcessClock(globalClock);
    this.backend = createWrapper(this.clock, sharedBackend, globalClock);
    this.network = new Network(globalClock, this.clock, latencyMs, observer, this.backend.waits);
    for (const operation of OPERATIONS) this.backend.always[operation] = this.network.transport;
    this.locker = new Locker(this.backend, { clock: this.clock });
  }

  get isRunning(): boolean {
    return this.clock.isRunning;
  }

  get isDead(): boolean {
    return this.clock.isDead;
  }

  hadFaultWithin(ms: number): boolean {
    return this.network.lastFaultAt >= this.globalClock.mono() - ms;
  }

  stop(how: 'stopped' | 'suspended', ms: number): void {
    // A wall clock that was set back can hide a suspension, because no clock then shows the gap. Do not combine the two
    // faults.
    if (how === 'suspended' && this.#hasClockJumped) return;
    this.clock.stop(how);
    this.network.recordFault(ms);
    this.globalClock.setTimer(() => this.resume(), ms);
  }

  resume(): void {
    if (this.isRunning || this.isDead) return;
    this.network.recordFault();
    this.resumedAt = this.globalClock.mono();
    this.clock.resume();
    this.onResumed(this);
  }

  cut(ms: number, repliesOnly: boolean): void {
    this.network.cut(ms, repliesOnly);
  }

  scheduleFault(command: CommandOf<'fault'>): void {
    this.network.scheduleFault(command);
  }

  jump(ms: number): void {
    this.clock.jumpWall(ms);
    this.#hasClockJumped = true;
  }

  crash(): void {
    if (this.backend instanceof QueueingBackend) this.backend.isKilled = true;
    this.clock.kill();
  }
}
