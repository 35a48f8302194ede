/* A job with `maxHold`, whose runs hang, finish late, throw late or stop at their signal, and which operators pause. */
import { currentTick, every, isLockError, type Lease, systemClock } from '../../../lib/core/index.js';
import { type JobRecord, parseJobRecord } from '../../../lib/core/recipes/jobs/records/job-record.js';
import type { Checker, Claim } from './checker.js';
import type { Fleet, Process } from './fleet.js';
import { JobPauses } from './job-pauses.js';
import type { Workload } from './workload.js';

export const LATE_JOB_KEY = 'late-job';
const TICK_MS = 2_000;
/** Longer than a tick, so that a takeover in a healthy fleet soon has a newer tick. */
const MAX_HOLD_MS = 2_500;
const MAX_OPEN_RUNS = 10;
/** Newer ticks can displace a call that has waited this long, which then resolves although the job may be stuck. */
const DISPLACED_AFTER_MS = 7 * TICK_MS;
const BEHAVIOURS = ['quick', 'quick', 'quick', 'late', 'late', 'late', 'throws late', 'stops', 'hangs'] as const;

interface Run {
  readonly tick: number;
  readonly claim: Claim;
  isOpen: boolean;
}

class RunError extends Error {}

export class LateJob {
  phase: Workload['phase'] = 'healthy';
  readonly pauses: JobPauses;
  readonly #runs: Run[] = [];
  /** When each process made the newest `ring()` call that has settled. */
  readonly #answeredAt = new Map<Process, number>();
  #record: JobRecord = {};

  constructor(
    private readonly fleet: Fleet,
    private readonly checker: Checker,
  ) {
    this.pauses = new JobPauses(fleet, checker, LATE_JOB_KEY, () => this.phase);
    fleet.store.watchers.add({ id: `mark:${LATE_JOB_KEY}`, onChange: () => this.#checkRecord() });
  }

  start(process: Process): void {
    this.pauses.start(process);
    process.spawn(async () => {
      for (;;) {
        await this.fleet.sleep(TICK_MS - (systemClock.wall() % TICK_MS));
        // Like a cron timer, it does not await the job.
        process.spawn(() => this.#ring(process));
      }
    });
    process.spawn(async () => {
      while (this.phase !== 'ended') {
        await this.fleet.sleep(this.fleet.between(0, 30_000));
        await this.#revoke(process);
      }
    });
  }

  /** Whether the process has dealt with a tick since `time`, or has reached the limit of open runs. */
  isWorking(process: Process, time: number): boolean {
    return (this.#answeredAt.get(process) ?? 0) > time || this.#countOpenRuns(process) === MAX_OPEN_RUNS;
  }

  async #ring(process: Process): Promise<void> {
    const rungAt = this.fleet.now;
    const finished: number[] = [];
    const job = process.locks.job(LATE_JOB_KEY, every(TICK_MS), { maxHold: MAX_HOLD_MS });
    try {
      await job.ring(async (lease) => finished.push(await this.#run(process, lease)));
    } catch (error) {
      if (!(error instanceof RunError) && !(isLockError(error) && error.code === 'LOCK_LOST')) throw error;
    }

    if (this.fleet.now - rungAt < DISPLACED_AFTER_MS) {
      this.#answeredAt.set(process, Math.max(rungAt, this.#answeredAt.get(process) ?? 0));
    }

    for (const tick of finished)
      this.checker.expect(tick <= (this.#record.settled ?? 0), 'a run that finished did not count as done');
  }

  async #run(process: Process, lease: Lease): Promise<number> {
    this.pauses.checkStart(process, lease);
    const tick = Number(currentTick());
    const earlier = this.#runs.filter((run) => run.tick === tick);
    const isBesideItself = earlier.some(
      ({ claim, isOpen }) => isOpen && claim.process === process && !isRevoked(claim),
    );
    this.checker.expect(!isBesideItself, 'a process repeated a tick beside its own run');
    this.checker.expect(
      earlier.every(({ claim }) => claim.lease.signal.aborted || claim.validUntil <= this.fleet.now),
      'a tick ran again, although its run had not lost the lock',
    );
    if (earlier.length > 0) this.checker.count(process, 'repeated a tick');
    if (this.#countOpenRuns(process) > 0) this.checker.count(process, 'left a run behind');

    // `maxHold` releases the key at once, so the claim must end before the next holder begins.
    const run = { tick, claim: this.checker.begin(process, lease), isOpen: true };
    lease.signal.addEventListener('abort', () => this.checker.end(run.claim));
    this.#runs.push(run);
    this.checker.expect(this.#countOpenRuns(process) <= MAX_OPEN_RUNS, 'a process had too many open runs');

    try {
      await this.#work(process, lease);
    } finally {
      run.isOpen = false;
      this.checker.end(run.claim);
    }
    return tick;
  }

  async #work(process: Process, { signal }: Lease): Promise<void> {
    const { fleet } = this;
    const behaviours = BEHAVIOURS.filter((name) => this.phase === 'faulty' || !/throws|stops/.test(name));
    const behaviour = this.phase === 'ended' ? 'quick' : fleet.pick(behaviours);
    this.checker.count(process, `job: ${behaviour}`);

    if (behaviour === 'hangs') await new Promise(() => undefined);
    else if (behaviour === 'stops') await new Promise((resolve) => signal.addEventListener('abort', resolve));
    else await fleet.sleep(behaviour === 'quick' ? fleet.between(0, 100) : fleet.between(MAX_HOLD_MS, 12_000));
    if (behaviour === 'stops' || behaviour === 'throws late') throw new RunError();
  }

  async #revoke(process: Process): Promise<void> {
    try {
      const [holder] = (await process.locks.inspect(LATE_JOB_KEY)).holders;
      if (!holder) return;

      const { outcome } = await process.locks.revoke(LATE_JOB_KEY, { id: holder.id, reason: 'simulated' });
      this.checker.count(process, `revoke: ${outcome}`);
    } catch (error) {
      if (!isLockError(error) || error.code !== 'LOCK_BACKEND' || this.phase === 'healthy') throw error;
    }
  }

  /** A revoked run has ended for the library, whatever its callback does. */
  #countOpenRuns(process: Process): number {
    return this.#runs.filter(({ claim, isOpen }) => isOpen && claim.process === process && !isRevoked(claim)).length;
  }

  #checkRecord(): void {
    const stored = this.fleet.store.records.get(`mark:${LATE_JOB_KEY}`)!.text;
    const [before, after] = [this.#record, parseJobRecord(LATE_JOB_KEY, stored.slice(stored.indexOf('{')))];
    const expect = (condition: boolean, message: string): void => this.checker.expect(condition, message);
    this.#record = after;

    expect((after.settled ?? 0) >= (before.settled ?? 0), 'the job record went back');
    expect((after.last?.tick ?? 0) >= (before.last?.tick ?? 0), 'the job record went back');
    if (after.run && after.run.id !== before.run?.id) {
      expect(after.run.tick! > (before.settled ?? 0), 'a settled tick ran again');
      expect(after.run.since >= (before.run?.since ?? 0), 'the job record went back');
    }

    if (after.last?.outcome !== 'givenUp' || before.last?.outcome === 'givenUp') return;
    expect(this.phase !== 'healthy', 'late runs made a tick be given up');
    expect(after.last.tick !== before.last?.tick, 'a tick that had ended was given up');
  }
}

function isRevoked({ lease }: Claim): boolean {
  return (lease.signal.reason as { readonly reason?: string } | undefined)?.reason === 'forced';
}
