import { LockShutdownError } from '../../core/contract/errors.js';
import { TIMEOUT_SHARES } from '../../core/contract/timeout-shares.js';
import type { SwapResult } from '../compare-and-swap/adapter.js';
import type { HintedSwapRequest } from '../compare-and-swap/batch.hints.js';
import { BatchPolicy } from './batch.policy.js';
import { BatchWindow } from './batch.window.js';
import { updateMany, type UpdateResult } from './bulk.update.js';
import { CommandBatcher } from './command.batcher.js';
import { DurableWriter } from './durable.writer.js';
import { isSwap, type LockDocument, READ_STAGE, toRecord, toSwapStages, type Update } from './lock.document.js';
import { BACKEND_NAME, isTimeLimitExceeded, toBackendError } from './mongodb.errors.js';
import type { LockCollection } from './mongodb.source.js';

/** The numbers of unanswered requests at which batching starts. */
const THRESHOLDS = {
  /** The core always lets at least this many requests be in flight (see `core/backend/admission.ts`). */
  usual: 32,
  /** A batch with a conflict takes two round trips. That pays once single requests would queue in the driver's pool of 100. */
  conflicting: 128,
};

/** Runs an operation with a timeout, and converts its errors. */
type Run = <T>(operation: (collection: LockCollection, timeoutMs: number) => Promise<T>) => Promise<T>;

function isDocument(result: UpdateResult | undefined): result is LockDocument {
  return typeof result === 'object';
}

/**
 * Sends each read and each swap (compare-and-swap) of the adapter, alone or in a batch. `BatchPolicy` decides whether a
 * record may be in a batch, a `CommandBatcher` collects the requests, and a `BatchWindow` limits the batches in flight.
 *
 * A request that is sent alone gets the stored document, from which the outcome of a swap follows. A batch can instead give
 * only `'applied'` for a swap, or `'unknown'` for any request. An unknown read is repeated here. An unknown swap is
 * returned to the compare-and-swap backend, which reads the record to learn whether the swap was applied.
 *
 * The `note…()` calls tell the policy what has happened. Its header lists how that affects later requests.
 */
export class UpdateSender {
  readonly #writer = new DurableWriter();
  readonly #policy = new BatchPolicy();
  // A batch with a read or a conflict needs a second command, a `find`. Such requests therefore have their own batches,
  // and do not delay the other swaps.
  readonly #swaps = this.#createBatcher(THRESHOLDS.usual);
  readonly #reads = this.#createBatcher(THRESHOLDS.usual);
  readonly #likelyConflicts = this.#createBatcher(THRESHOLDS.conflicting);
  // On a machine that is short of CPU, a batch is much slower than a single request. Renewals are therefore batched
  // only if they are many themselves, and never with a burst of other calls.
  readonly #renewals = this.#createBatcher(THRESHOLDS.usual);
  #isClosed = false;

  constructor(
    private readonly run: Run,
    private readonly getTimeoutMs: () => number,
  ) {}

  /** A sharded cluster gets no batches, because a shard that hangs would hold up the keys of the others. */
  get sendsBatches(): boolean {
    return !this.#writer.mayHaveShards;
  }

  async read(id: string): Promise<LockDocument> {
    const result = this.#mayBatch(id) ? await this.#reads.send({ id }) : undefined;
    return isDocument(result) ? result : this.#sendOne({ id });
  }

  async swap(request: HintedSwapRequest): Promise<SwapResult> {
    const { id, version } = request;
    const result = await (this.#mayBatch(id) ? this.#selectBatcher(request).send(request) : this.#sendOne(request));
    if (!isDocument(result)) return { outcome: result };

    const current = toRecord(result);

    if (current?.version === version) {
      this.#policy.noteAppliedSwap(id);
      return { outcome: 'applied', writtenAt: current.writtenAt };
    }

    this.#policy.noteConflict(request);
    return { outcome: 'conflict', current };
  }

  /** Refuses further commands, because they would reopen the connections. */
  close(): void {
    this.#isClosed = true;
  }

  #mayBatch(id: string): boolean {
    return this.sendsBatches && this.#policy.allows(id);
  }

  #selectBatcher({ isRenewal, isGuess }: HintedSwapRequest): CommandBatcher<Update, UpdateResult> {
    if (isRenewal) return this.#renewals;
    // A guess is a swap that neither renews nor ends a hold, so another process may well have changed its record.
    return isGuess && this.#policy.expectsConflicts ? this.#likelyConflicts : this.#swaps;
  }

  #createBatcher(threshold: number): CommandBatcher<Update, UpdateResult> {
    const window = new BatchWindow(() => this.getTimeoutMs());
    return new CommandBatcher<Update, UpdateResult>(threshold, {
      sendOne: (update) => this.#sendOne(update),
      sendMany: (batch) => window.run(batch, () => this.#sendMany(batch)),
    });
  }

  async #sendOne(update: Update): Promise<LockDocument> {
    this.#assertOpen();
    const pipeline = [...toSwapStages(update), READ_STAGE];
    const document = await this.run((collection, timeoutMs) =>
      this.#writer.upsert(collection, update.id, pipeline, timeoutMs),
    );
    return document as LockDocument;
  }

  async #sendMany(batch: readonly Update[]): Promise<UpdateResult[]> {
    this.#assertOpen();
    const results = await this.run(async (collection, timeoutMs) => {
      const timeLimitMs = Math.ceil(TIMEOUT_SHARES.mongodbBatch * timeoutMs);
      const renewalIds = batch.filter((update) => isSwap(update) && update.isRenewal).map(({ id }) => id);
      this.#policy.noteRenewalsSent(renewalIds, timeLimitMs);

      try {
        return await updateMany(this.#writer, collection, batch, timeLimitMs);
      } catch (cause) {
        const error = toBackendError(cause, collection.collectionName);
        // An outage says nothing about the records, and the renewals need batches to catch up after it.
        if (error.transient && !isTimeLimitExceeded(cause)) throw error;
        if (!error.transient) this.#policy.noteRefusal();
        // Some statements may have run. The reads that follow an unknown result find that out, and report an error that persists.
        return batch.map((): UpdateResult => 'unknown');
      } finally {
        this.#policy.noteRenewalsEnded(renewalIds);
      }
    });

    for (const [index, { id }] of batch.entries()) {
      if (results[index] === 'unknown') this.#policy.noteMissingResult(id);
    }

    return results;
  }

  #assertOpen(): void {
    if (this.#isClosed) throw new LockShutdownError({ backend: BACKEND_NAME });
  }
}
