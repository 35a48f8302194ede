import { randomUUID } from 'node:crypto';
import type { LockerContext } from '../../lease/context.js';
import { runWithLeases } from '../../lease/current-lease.js';
import { LockLostError, LockUsageError } from '../../contract/errors.js';
import type { HeldLease } from '../../lease/held-lease.js';
import type { Lease } from '../../lease/lease.js';
import type { JobRecord } from './job-record.js';
import { type JobRecordSnapshot, JobRecordRepository } from './job-record.repository.js';

/** A mark of work that was not done is of no use for longer. */
const UNDONE_MS = 30 * 24 * 60 * 60 * 1000;

/** Work without a schedule, which is done once, by whichever process. */
export class Once {
  readonly #register: JobRecordRepository;

  constructor(
    private readonly context: LockerContext,
    private readonly locker: object,
    key: string,
    private readonly label: string,
    /** How long it is known that the work was done; without it for ever. */
    private readonly keepMs: number | undefined,
    private readonly take: () => Promise<HeldLease>,
  ) {
    this.#register = new JobRecordRepository(context, key);
  }

  /** @returns what `work` returns; `undefined` when it had been done already */
  async run<T>(work: (lease: Lease) => T | Promise<T>): Promise<T | undefined> {
    while (!isDone(await this.#look())) {
      const lease = await this.take();
      const begun = await this.#begin(lease);
      if (begun) return await this.#finish(lease, begun, work);
    }
    return undefined;
  }

  /** @throws LockUsageError when the mark is that of a job: it would say that this work is done, too */
  async #look(): Promise<JobRecordSnapshot> {
    const found = await this.#register.read();
    const { next, run, last } = found.record;
    if ((next ?? run?.tick ?? last?.tick) === undefined) return found;
    const message = "A job with `once: 'tick'` has this key. Give `locks.once()` a key of its own.";
    throw new LockUsageError(message, { key: this.#register.key, backend: this.context.backend.name });
  }

  /** `undefined`: it was done meanwhile, or somebody has been quicker. */
  async #begin(lease: HeldLease): Promise<{ readonly text: string; readonly since: number } | undefined> {
    try {
      const found = await this.#look();
      const { record: mark, now: since } = found;
      if (!isDone(found)) {
        const run = { id: randomUUID(), since, attempt: (mark.run?.attempt ?? 0) + 1 };
        const text = await this.#register.replace(found.text, { ...mark, run }, UNDONE_MS);
        // The store may have been silent until the lease was over.
        if (text !== undefined && lease.isSafe) return { text, since };
      }
      await lease.releaseUnused();
      return undefined;
    } catch (error) {
      await lease.releaseUnused();
      throw error;
    }
  }

  async #finish<T>(
    lease: HeldLease,
    { text, since }: { readonly text: string; readonly since: number },
    work: (lease: Lease) => T | Promise<T>,
  ): Promise<T> {
    const began = this.context.clock.mono();
    try {
      const result = await runWithLeases(this.locker, [lease], () => work(lease));
      const ended = since + Math.round(this.context.clock.mono() - began);
      const done: JobRecord = { settled: ended, last: { since, ended, outcome: 'done' } };
      if (await this.#register.replaceWithRetry(text, done, this.label, this.keepMs)) return result;
      const { key } = this.#register;
      throw new LockLostError(lease.detectLoss() ?? 'taken', { key, backend: lease.backend, completed: true, result });
    } finally {
      await lease[Symbol.asyncDispose]();
    }
  }
}

function isDone({ record: mark }: JobRecordSnapshot): boolean {
  return mark.settled !== undefined;
}
