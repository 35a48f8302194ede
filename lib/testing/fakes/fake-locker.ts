import { LockBusyError, LockTimeoutError } from '../../core/contract/errors.js';
import { toStoreKey } from '../../core/contract/key.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeaseSet } from '../../core/lease/lease-set.js';
import { Locker } from '../../core/locker.js';
import type { LockerOptions } from '../../core/locker-options.js';
import type { CallOptions, JobOptions, Settings, Taken } from '../../core/contract/options.js';
import { handleRefusal } from '../../core/call/call-outcome.js';
import { getProbe, type LockerProbe, setProbe } from '../../core/locker-probe.js';
import { prepareSettings } from '../../core/prepared-calls.js';
import type { Job } from '../../core/recipes/jobs/job.js';
import type { Schedule } from '../../core/recipes/jobs/schedule/schedule.js';
import { ignorePresets } from '../../nest/metadata/preset.table.js';
import { allowDirectCalls } from '../../nest/schedule/direct-calls.js';
import { EndlessWaits } from './endless-waits.js';
import { FakeBackend } from './fake-backend.js';
import type { FakeKeys } from './fake-keys.js';
import { limitNestedWait } from './hidden-awaits.js';
import { simulateTimeouts } from './job-timeouts.js';

type Keys = string | readonly string[];

/**
 * The real `Locker` with four changes: ordinary calls never wait for a key that the test marked as busy, the test can
 * make leases get lost, presets are ignored, and a nested call soon stops waiting for its holder.
 */
export class FakeLocker extends Locker {
  constructor(
    options: LockerOptions,
    private readonly keys: FakeKeys,
    readonly fake = new FakeBackend(keys),
  ) {
    super(fake, options);
    ignorePresets(this);
    allowDirectCalls(this);
    const probe = getProbe(this);
    setProbe(this, { ...probe, run: this.#wrapRun(probe.run) });
    probe.context.limitNestedWait = limitNestedWait;
    const endlessWaits = new EndlessWaits();
    fake.onSimulatedWait((key) => {
      for (const { call } of probe.context.findWaiters(new Set([key]))) endlessWaits.check(key, call.settings);
    });
  }

  override job(key: string, schedule: Schedule, options?: JobOptions): Job {
    const job = super.job(key, schedule, options);
    simulateTimeouts(job, this.keys, (waitMs, error) => this.#toSimulatedError(waitMs, error));
    return job;
  }

  /** A test can pause a job before it calls the job's method, and without providing its class. */
  protected override assertScheduledJob(): Promise<void> {
    return Promise.resolve();
  }

  override acquire(key: string, options?: CallOptions): Promise<Lease>;
  override acquire(keys: readonly string[], options?: CallOptions): Promise<LeaseSet>;
  override async acquire(keys: Keys, options?: CallOptions): Promise<Lease | LeaseSet> {
    const settings = prepareSettings(this, options);
    const { waitMs } = this.#skipWaitIfBusy(keys, settings);

    try {
      const held = await super.acquire(keys as string, { ...options, wait: waitMs });
      this.#loseIfRequested(held);
      return held;
    } catch (error) {
      throw error instanceof LockBusyError ? this.#toSimulatedError(settings.waitMs, error) : error;
    }
  }

  override tryAcquire(key: string, options?: Omit<CallOptions, 'wait'>): Promise<Lease | undefined>;
  override tryAcquire(keys: readonly string[], options?: Omit<CallOptions, 'wait'>): Promise<LeaseSet | undefined>;
  override async tryAcquire(keys: Keys, options?: Omit<CallOptions, 'wait'>): Promise<Lease | LeaseSet | undefined> {
    const held = await super.tryAcquire(keys as string, options);
    if (held) this.#loseIfRequested(held);
    return held;
  }

  #wrapRun(run: LockerProbe['run']): LockerProbe['run'] {
    return (keys, settings, work) => {
      const onBusy = (error: Taken): Promise<unknown> =>
        handleRefusal(this.#toSimulatedError(settings.waitMs, error), settings);
      return run(keys, { ...this.#skipWaitIfBusy(keys, settings), onBusy }, (held) => {
        this.#loseIfRequested(held);
        return work(held);
      });
    };
  }

  /**
   * Replaces a busy error with a timeout error if the test called `timeout()` for the key and the caller was willing to
   * wait.
   */
  #toSimulatedError(waitMs: number, error: Taken): Taken {
    const { key } = error;
    if (waitMs === 0 || key === undefined || !this.keys.timingOut.has(key)) return error;
    return new LockTimeoutError(waitMs, { key, backend: this.backend.name });
  }

  #skipWaitIfBusy(keys: Keys, settings: Settings): Settings {
    const busy = [keys].flat().some((key) => this.keys.busy.has(toStoreKey(settings.namespace, key)));
    return busy ? { ...settings, waitMs: 0 } : settings;
  }

  #loseIfRequested(held: Lease | LeaseSet): void {
    for (const { storeKey } of 'leases' in held ? held.leases : [held]) {
      if (this.keys.losing.has(storeKey)) this.fake.lose(storeKey);
    }
  }
}
