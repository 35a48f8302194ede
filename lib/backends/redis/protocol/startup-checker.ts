import { runInRootContext } from '../../../core/async-context/root-context.js';
import type { OnWarning } from '../../../core/backend/backend-warnings.js';
import { isLockError, isOutage } from '../../../core/contract/errors.js';
import { exponentialDelay, sleep } from '../../../core/time/retry.js';
import { ignoreErrors } from '../../../core/util/ignore-errors.js';
import type { WarningId } from '../../../core/warnings/warning-catalogue.js';
import type { RedisClient } from '../client/redis.client.js';
import { toBackendError } from '../client/redis.errors.js';
import type { CheckRun } from './check-run.js';

/** A connected server can still be unavailable, for example while it is full. No event tells when that ends. */
const RETRY_MS = { first: 100, longest: 30_000 };

/**
 * Decides when the startup checks of one connection run. A ping runs them until they have passed once.
 *
 * An application starts in spite of an outage, and may never ping again. The checks are then repeated in the background.
 * Such a late run only warns, because a finding would make `strict` fail every call of a running application. The next
 * ping therefore still runs the checks itself.
 */
export class StartupChecker {
  readonly #closing = new AbortController();
  /** Which kind of run has first reported each problem. */
  readonly #reporters = new Map<WarningId, 'ping' | 'late'>();
  #pingRun: Promise<void> | undefined;
  #isRepeating = false;
  #hasPassed = false;
  #resume: (() => void) | undefined;

  constructor(
    private readonly client: RedisClient,
    private readonly runChecks: (run: CheckRun) => Promise<void>,
    private readonly onWarning: OnWarning,
  ) {}

  /** Runs the checks for a ping. Concurrent pings share one run, and a failure is not cached. */
  check(namespace: string, assertOpen = (): void => undefined): Promise<void> {
    return (this.#pingRun ??= this.#runForPing(namespace, assertOpen));
  }

  /** Makes the next ping run the checks again. */
  reset(): void {
    this.#pingRun = undefined;
  }

  /** Must be called whenever the client has connected. */
  onReady(): void {
    this.#resume?.();
  }

  close(): void {
    this.#closing.abort();
    this.#resume?.();
  }

  async #runForPing(namespace: string, assertOpen: () => void): Promise<void> {
    try {
      await this.runChecks({ namespace, isLate: false, assertOpen, onWarning: this.#warnForPing });
      this.#hasPassed = true;
    } catch (error) {
      this.reset();
      if (isOutage(toFailure(error))) void runInRootContext(() => this.#repeatUntilPassed(namespace));
      throw error;
    }
  }

  async #repeatUntilPassed(namespace: string): Promise<void> {
    if (this.#isRepeating) return;
    this.#isRepeating = true;

    for (let retry = 0; this.#isDue(); retry++) {
      await sleep(exponentialDelay(retry, RETRY_MS.first, RETRY_MS.longest), { signal: this.#closing.signal });

      while (this.#isDue() && this.client.status !== 'ready') {
        await new Promise<void>((resolve) => (this.#resume = resolve));
      }

      if (this.#isDue() && !this.#pingRun) await this.#runLate(namespace);
    }
  }

  #isDue(): boolean {
    return !this.#hasPassed && !this.#closing.signal.aborted;
  }

  async #runLate(namespace: string): Promise<void> {
    const assertOpen = (): void => this.#closing.signal.throwIfAborted();

    try {
      await this.runChecks({ namespace, isLate: true, assertOpen, onWarning: this.#warnLate });
      this.#hasPassed = true;
    } catch (error) {
      const failure = toFailure(error);
      if (isOutage(failure)) return;

      // A warning has no `cause`, to which the message may refer.
      const cause = failure.cause instanceof Error ? ` (${failure.cause.message})` : '';
      this.#warnLate(
        'redis-check-failed',
        `Redis has become available, but fails a startup check. ${failure.message}${cause}`,
      );
    }
  }

  readonly #warnForPing: OnWarning = (id, message) => {
    if (!this.#reporters.has(id)) this.#reporters.set(id, 'ping');
    this.onWarning(id, message, { emits: this.#reporters.get(id) === 'ping' });
  };

  readonly #warnLate: OnWarning = (id, message) => {
    if (this.#reporters.has(id) || this.#closing.signal.aborted) return;
    this.#reporters.set(id, 'late');
    // No caller could catch an error of the user's function.
    ignoreErrors(() => this.onWarning(id, message, { records: false }));
  };
}

function toFailure(error: unknown): Error {
  return isLockError(error) ? error : toBackendError(error);
}
