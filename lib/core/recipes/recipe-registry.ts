import type { Settings } from '../contract/options.js';
import type { LockerContext } from '../lease/context.js';
import type { KeyQueueRegistry } from '../queue/key-queue-registry.js';
import { LeaderElection, type LeaderWork } from './leader-election.js';
import type { Candidacy } from './retry-loop.js';
import { Job } from './once/job.js';
import type { Schedule } from './once/schedule.js';

/** The leader elections and scheduled jobs of one Locker, which run until it steps down. */
export class RecipeRegistry {
  readonly #roles = new Set<LeaderElection>();
  readonly #jobs = new Map<string, Job>();
  #hasSteppedDown = false;

  constructor(
    private readonly context: LockerContext,
    private readonly locker: object,
    private readonly lines: KeyQueueRegistry,
  ) {}

  async lead(key: string, storeKey: string, settings: Settings, work: LeaderWork): Promise<void> {
    const candidacy = this.#candidacy(key, storeKey, settings);
    const role = new LeaderElection(this.context, this.locker, storeKey, settings.label, candidacy, work);
    this.#roles.add(role);
    try {
      await role.run();
    } finally {
      this.#roles.delete(role);
    }
  }

  isLeader(storeKey: string): boolean {
    return [...this.#roles].some((role) => role.key === storeKey && role.isLeading);
  }

  getOrCreateJob(key: string, storeKey: string, settings: Settings, schedule: Schedule): Job {
    let job = this.#jobs.get(storeKey);
    if (!job) {
      const candidacy = this.#candidacy(key, storeKey, settings);
      job = new Job(this.context, this.locker, storeKey, settings.label, schedule, candidacy);
      this.#jobs.set(storeKey, job);
      if (this.#hasSteppedDown) job.stop();
    }
    return job;
  }

  stepDown(): void {
    this.#hasSteppedDown = true;
    for (const role of this.#roles) role.stop();
    for (const job of this.#jobs.values()) job.stop();
  }

  #candidacy(key: string, storeKey: string, settings: Settings): Candidacy {
    return (signal) => this.lines.getOrCreate(storeKey).enqueue(key, { ...settings, signal }, false);
  }
}
