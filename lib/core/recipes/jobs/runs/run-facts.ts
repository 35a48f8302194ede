import { hostname } from 'node:os';
import { ignoreErrors } from '../../../util/ignore-errors.js';
import { isObject } from '../../../util/is-object.js';
import { addEnd, addError, addStart, type ErrorKind, type RunOrigin } from '../records/job-facts.js';
import type { FactsChange, JobFactsSnapshot } from '../records/job-facts.repository.js';
import type { EndedRun, JobRecord } from '../records/job-record.js';
import type { JobRuntime } from '../job-runtime.js';
import { runOrBypass } from '../job-throttle.js';

const MAX_HOST_LENGTH = 100;
/** The form of an error's name or code that may be stored. Any other text could contain personal data. */
const IDENTIFIER = /^[\w$.:-]{1,60}$/;

/**
 * Writes the facts of one scheduled or forced run (see `job-facts.ts`): which process runs it, and how it has ended.
 * Nothing but the job's status depends on them, so neither the callback nor the release waits for them, and a failed
 * write is only reported.
 */
export class RunFactsWriter {
  readonly #origin: RunOrigin;
  #writing: Promise<JobFactsSnapshot | undefined>;

  /**
   * Begins to write the start.
   *
   * @param previous the job record before this run started
   * @param known the facts that were read under the run's lock
   */
  constructor(
    private readonly job: JobRuntime,
    previous: JobRecord,
    since: number,
    known: JobFactsSnapshot,
  ) {
    const { instance } = job.context;
    this.#origin = { since, host: hostname().slice(0, MAX_HOST_LENGTH), pid: process.pid, instance };
    this.#writing = Promise.resolve(known);
    this.#write((facts) => addStart(facts, previous, this.#origin));
  }

  writeEnd(run: EndedRun, failure: { readonly error: unknown } | undefined): void {
    const error = failure && describeKind(failure.error);
    this.#write((facts) => addEnd(facts, run, this.#origin, error));
  }

  /** Keeps the error of an attempt that does not end its tick. It explains why that tick may be given up. */
  writeError(error: unknown, at: number): void {
    const kind = describeKind(error);
    this.#write((facts) => addError(facts, kind, at));
  }

  /** Never rejects. */
  async untilWritten(): Promise<void> {
    await this.#writing;
  }

  #write(change: FactsChange): void {
    const { context, facts, label, throttles, stopSignal } = this.job;
    const writing = this.#writing
      .then((known) => runOrBypass(throttles.ends, () => facts.update(change, known), stopSignal))
      .catch((error: unknown) => {
        context.telemetry.backgroundError(label, error);
        return undefined;
      });
    this.#writing = context.client.background.track(writing);
  }
}

function describeKind(error: unknown): ErrorKind {
  if (!isObject(error)) return { name: typeof error };
  // The properties can be getters of the application.
  const read = (getValue: () => unknown): string | undefined => toIdentifier(ignoreErrors(getValue));
  const name = read(() => error['name']);
  // A subclass of Error inherits this name, unless it sets its own.
  const specificName = name === 'Error' ? undefined : name;
  return { name: specificName ?? read(() => error.constructor.name) ?? 'Error', code: read(() => error['code']) };
}

function toIdentifier(value: unknown): string | undefined {
  const text = typeof value === 'number' ? String(value) : value;
  return typeof text === 'string' && IDENTIFIER.test(text) ? text : undefined;
}
