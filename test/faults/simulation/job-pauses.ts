/* Operators who pause and resume a job from any process, and the checks of its facts. */
import { isLockError, type Lease, systemClock } from '../../../lib/core/index.js';
import type { HeldLease } from '../../../lib/core/lease/held-lease.js';
import { getJobFactsKey } from '../../../lib/core/contract/derived-key.js';
import { getActivePause, type JobFacts, parseJobFacts } from '../../../lib/core/recipes/jobs/records/job-facts.js';
import type { Checker } from './checker.js';
import type { Fleet, Process } from './fleet.js';
import type { Workload } from './workload.js';

export class JobPauses {
  #facts: JobFacts = {};
  /** When the store received the pause that is in force. */
  #pausedAt = Infinity;

  constructor(
    private readonly fleet: Fleet,
    private readonly checker: Checker,
    private readonly key: string,
    private readonly getPhase: () => Workload['phase'],
  ) {
    const id = `mark:${getJobFactsKey(key)}`;
    fleet.store.watchers.add({ id, onChange: () => this.#checkFacts(fleet.store.records.get(id)!.text) });
  }

  start(process: Process): void {
    process.spawn(async (locks) => {
      await this.fleet.sleep(this.fleet.between(3_000, 60_000));

      while (this.getPhase() !== 'ended') {
        await this.#attempt(process, 'paused the job', () => locks.pauseJob(this.key, { reason: 'simulated' }));
        await this.fleet.sleep(this.fleet.between(0, 8_000));
        await this.#attempt(process, 'resumed the job', () => locks.resumeJob(this.key));
        await this.fleet.sleep(this.fleet.between(0, 60_000));
      }
    });
  }

  /** A run reads the facts under its lock, so it must have seen a pause from before the grant. */
  checkStart(process: Process, lease: Lease): void {
    const heldMs = (systemClock.mono() - (lease as HeldLease).grantedAt) / process.clockRate;
    this.checker.expect(this.fleet.now - heldMs <= this.#pausedAt, 'a run started during a pause');
  }

  async #attempt(process: Process, what: string, change: () => Promise<boolean>): Promise<void> {
    try {
      if (await change()) this.checker.count(process, what);
    } catch (error) {
      // A process that has not rung the job yet does not know it.
      const isExpected = isLockError(error) && (error.code === 'LOCK_USAGE' || error.code === 'LOCK_BACKEND');
      if (!isExpected || this.getPhase() === 'healthy') throw error;
    }
  }

  #checkFacts(stored: string): void {
    const [before, after] = [this.#facts, parseJobFacts(stored.slice(stored.indexOf('{')))!];
    const expectForward = (getTime: (facts: JobFacts) => number | undefined): void =>
      this.checker.expect((getTime(after) ?? 0) >= (getTime(before) ?? 0), 'the facts of the job went back');
    this.#facts = after;
    this.#pausedAt = getActivePause(after) ? Math.min(this.#pausedAt, this.fleet.now) : Infinity;

    expectForward(({ lastSuccess }) => lastSuccess);
    expectForward(({ lastError }) => lastError?.at);
    expectForward(({ run }) => run?.since);
    expectForward(({ last }) => last?.since);
    this.checker.expect(!before.pause || after.pause !== undefined, 'a run erased the pause');
  }
}
