import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import type { Lease, LockLostError, LostReason } from '../../../lib/core/index.js';
import { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';
import { createSeededRandom } from '../../support/random.js';
import { CallTracker } from './call-tracker.js';
import type { CallOptions, Command, ModelParameters } from './commands.js';
import { type BackendWrapperFactory, MemoryClient } from './memory-client.js';
import { type LeaseTracker, ModelRunner, type TrackedLease } from './model-runner.js';
import { type CallObserver, MAX_LATENCY_MS } from './network.js';
import { RunReport } from './run-report.js';

export const MODES_PARAMETERS: ModelParameters = {
  processes: 2,
  keys: ['a'],
  leases: [10_000, 10_000, 10_000, 4_000],
  waits: [0, 5, 6_000, 6_000],
  maxDurationMs: 30,
  faultWeight: 0,
  // A fault excuses a late answer, so it would only hide what this model looks for.
  excluded: ['fault', 'stop', 'sleep', 'cut', 'jump', 'crash', 'deleteKey'],
};

const STEP_MS = 500;
const MAX_STEPS = 60;

const ignore = (): void => undefined;
const NO_OBSERVER: CallObserver = { onSent: ignore, onApplied: ignore, onUnknownOutcome: ignore, onReply: ignore };

type Tracked = TrackedLease<MemoryClient>;

/** Checks that a writer is alone, and that the permit holders never exceed the smallest limit among them. */
class LimitChecker implements LeaseTracker<MemoryClient, Tracked> {
  readonly #all: Tracked[] = [];

  constructor(private readonly report: RunReport) {}

  get live(): Tracked[] {
    return this.#all.filter(({ lease }) => lease.state === 'held' || lease.state === 'suspect');
  }

  onGranted(client: MemoryClient, lease: Lease, options: CallOptions): Tracked {
    const tracked = {
      ...{ client, lease, options },
      get lossReason(): LostReason | undefined {
        return (lease.signal.reason as LockLostError | undefined)?.reason;
      },
    };
    this.#all.push(tracked);
    const holders = this.live.map(({ options: { mode, permits } }) => permits ?? mode ?? 'exclusive');
    const limits = holders.filter((holder) => typeof holder === 'number');
    if ((holders.includes('exclusive') && holders.length > 1) || limits.length > Math.min(...limits))
      this.report.addViolation(`These holders must not overlap: ${holders.join(', ')}`);
    return tracked;
  }
}

/** Runs writers, readers and permit holders on one key, under a fake clock, with network delays but without faults. */
export class ModesModel extends ModelRunner<MemoryClient, Tracked> {
  readonly #clock = new FakeClock();
  readonly #backend = new MemoryBackend(this.#clock);
  readonly report = new RunReport(this.#clock);
  protected readonly leaseChecker = new LimitChecker(this.report);
  protected readonly calls = new CallTracker<MemoryClient>(
    this.#clock,
    { getStates: () => ({ mayBeTakenSince: () => true }) },
    this.report,
  );
  readonly #random: () => number;

  constructor(
    seed: number,
    private readonly createWrapper: BackendWrapperFactory,
  ) {
    super();
    this.#random = createSeededRandom(seed);
    for (let i = 0; i < MODES_PARAMETERS.processes; i++) this.clients.push(this.start());
  }

  async run(commands: readonly Command[]): Promise<void> {
    for (const command of commands) {
      await this.execute(command);
      await this.advance(0);
    }
    for (let step = 0; step < MAX_STEPS && this.unsettled + this.held.length > 0; step++) {
      // The holders keep their leases first, so that a call that waits for one of them is late.
      await this.advance(STEP_MS);
      this.releaseAll();
    }
    await this.advance(STEP_MS);
    if (this.unsettled > 0) this.report.addViolation(`${this.unsettled} operations never settled`);
  }

  protected start(): MemoryClient {
    const latencyMs = (): number => (0.1 + 0.9 * this.#random() ** 3) * MAX_LATENCY_MS;
    return new MemoryClient(this.#clock, this.#backend, this.createWrapper, latencyMs, NO_OBSERVER, ignore);
  }

  protected advance(ms: number): Promise<void> {
    return this.#clock.advance(ms);
  }

  protected deleteKey(): Promise<void> {
    return Promise.reject(new Error('This model does not support `deleteKey`.'));
  }

  protected mayBeLost(): boolean {
    return false;
  }
}
