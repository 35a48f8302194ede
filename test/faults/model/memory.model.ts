import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { OPERATION_TIMEOUT_MS } from '../../../lib/core/contract/deadline.js';
import { Locker } from '../../../lib/core/index.js';
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';
import { createSeededRandom } from '../../support/random.js';
import { CallTracker } from './call-tracker.js';
import { type MemoryTrackedLease, LeaseChecker } from './lease-checker.js';
import type { Command, ModelParameters } from './commands.js';
import { MemoryClient, POLLED, type BackendWrapperFactory } from './memory-client.js';
import { MAX_LATENCY_MS } from './network.js';
import { ModelRunner } from './model-runner.js';
import { BackendOracle } from './backend-oracle.js';
import { RunReport } from './run-report.js';

export const MEMORY_PARAMETERS: ModelParameters = {
  processes: 3,
  keys: ['a', 'b'],
  leases: [150, 400, 1_000, 20_000],
  waits: [0, 5, 300, 6_000],
  maxDurationMs: 2_500,
  faultWeight: 1,
};

/** Longer than any retry delay after a backend failure, and shorter than the longest lease. */
const QUIET_MS = 9_000;
const STEP_MS = 500;
const MAX_STEPS = 60;

/** A backend that reports its number of entries. */
export type SizedBackend = LockBackend & { readonly size: number };
export type BackendFactory = (clock: FakeClock) => SizedBackend;

/** Runs commands against several simulated processes that share a memory backend, under a fake clock. */
export class MemoryModel extends ModelRunner<MemoryClient, MemoryTrackedLease> {
  readonly clock = new FakeClock();
  readonly report = new RunReport(this.clock);
  readonly oracle = new BackendOracle(this.clock, this.report);
  protected readonly leaseChecker = new LeaseChecker(this.clock, this.oracle, this.report);
  protected readonly calls = new CallTracker<MemoryClient>(this.clock, this.oracle, this.report);
  readonly #backend: SizedBackend;
  readonly #latencyMs: () => number;

  constructor(
    seed: number,
    private readonly createWrapper: BackendWrapperFactory = POLLED,
    createBackend: BackendFactory = (clock) => new MemoryBackend(clock),
  ) {
    super();
    this.#backend = createBackend(this.clock);
    const random = createSeededRandom(seed);
    // With seed 0 there are no delays, so messages arrive in the order in which they were sent.
    this.#latencyMs = seed === 0 ? () => 0 : () => random() ** 3 * MAX_LATENCY_MS;
    for (let i = 0; i < MEMORY_PARAMETERS.processes; i++) this.clients.push(this.start());
  }

  async run(commands: readonly Command[]): Promise<void> {
    for (const command of commands) {
      await this.execute(command);
      await this.advance(0);
    }
    await this.#settle();
    await this.#checkForLeaks();
  }

  protected start(): MemoryClient {
    return new MemoryClient(this.clock, this.#backend, this.createWrapper, this.#latencyMs, this.oracle, (client) => {
      this.leaseChecker.onResumed(client);
    });
  }

  protected async advance(ms: number): Promise<void> {
    await this.clock.advance(ms);
    this.leaseChecker.check();
    this.calls.check((client, key) => this.holds(client, key));
  }

  /** Deletes the key by abandoning it for every owner that has requested it. */
  protected async deleteKey(key: string): Promise<void> {
    // Notify the oracle first and abandon concurrently, because a waiter can be granted the key as soon as it is free.
    this.oracle.onDeleted(key);
    await Promise.all(this.oracle.getOwners(key).map((owner) => this.#backend.abandon(key, owner)));
  }

  protected mayBeLost({ grant, client, options }: MemoryTrackedLease): boolean {
    return this.oracle.isEvicted(grant.owner) || client.hadFaultWithin(options.lease + OPERATION_TIMEOUT_MS);
  }

  /** Removes all faults and releases all leases. Every pending operation must then settle. */
  async #settle(): Promise<void> {
    for (const client of this.liveClients) {
      client.resume();
      client.network.heal();
    }
    for (let step = 0; step < MAX_STEPS && this.unsettled + this.held.length > 0; step++) {
      this.releaseAll();
      await this.advance(STEP_MS);
    }
    if (this.unsettled > 0) this.report.addViolation(`${this.unsettled} operations never settled`);
  }

  async #checkForLeaks(): Promise<void> {
    await this.advance(QUIET_MS);
    for (const client of this.liveClients) this.#checkOrphans(client);
    await this.advance(3 * Math.max(...MEMORY_PARAMETERS.leases));
    for (const { locker } of this.liveClients) {
      const { held, waiting } = locker.counts();
      if (held + waiting > 0) this.report.addViolation(`A locker still has ${held} holders and ${waiting} waiters`);
    }
    for (const key of MEMORY_PARAMETERS.keys) await this.#checkKeyIsFree(key);
    if (this.#backend.size > 0) this.report.addViolation(`${this.#backend.size} entries remain in the backend`);
    for (const client of this.clients) this.close(client);
    await this.advance(2 * OPERATION_TIMEOUT_MS);
    if (this.unsettled > 0) this.report.addViolation(`${this.unsettled} lockers did not close`);
    if (this.clock.pendingTimers > 0) this.report.addViolation(`${this.clock.pendingTimers} timers are still pending`);
  }

  /**
   * Checks that a process releases an unused hold long before it expires, unless the process cannot know about the
   * hold.
   */
  #checkOrphans({ backend, isClosing }: MemoryClient): void {
    for (const key of MEMORY_PARAMETERS.keys) {
      const owner = this.oracle.getStates(key).getCertainOwner(this.clock.mono());
      if (owner === undefined || isClosing || this.oracle.isStray(owner)) continue;
      if (!backend.calls.some((call) => call.owner === owner)) continue;
      this.report.addViolation(`${key}: an unused hold was not released`);
    }
  }

  async #checkKeyIsFree(key: string): Promise<void> {
    const locker = new Locker(this.#backend, { clock: this.clock });
    const lease = await locker.tryAcquire(key);
    if (!lease) this.report.addViolation(`${key}: the key is still held after the run`);
    await lease?.release();
  }
}
