import { LockBackendError, LockShutdownError } from '../../core/contract/errors.js';
import { type ClockTimer, systemClock } from '../../core/time/clock.js';
import { TimerQueue } from '../../core/time/timer-queue.js';
import type { CompareAndSwapAdapter, ReadResult, StoredRecord, SwapRequest, SwapResult } from './adapter.js';
import { SENDS_BATCHES } from './batch.hints.js';
import type { CompareAndSwapSettings } from './compare-and-swap.options.js';

/** The range of plausible server times: the years 2001 to 2255. A clock in seconds or µs is outside it. */
const MIN_TIME_MS = 1e12;
const MAX_TIME_MS = 9e12;

/**
 * Calls an adapter from its `prepare` to its `close`, times out each request, and validates the replies. A reply with a
 * wrong unit or type could otherwise end a lease early.
 */
export class AdapterClient {
  /** How long the latest request with a reply took, in ms. */
  roundTripMs = 0;
  readonly #timers = new TimerQueue(systemClock);
  #prepared: Promise<void> | undefined;
  #isReady = false;
  #isClosed = false;

  /** @param previousClose settles when the previous client of this adapter has closed it */
  constructor(
    private readonly adapter: CompareAndSwapAdapter & { readonly [SENDS_BATCHES]?: boolean },
    private readonly settings: CompareAndSwapSettings,
    private readonly previousClose: Promise<unknown> | undefined,
  ) {}

  get name(): string {
    return this.adapter.name;
  }

  get sendsBatches(): boolean {
    return this.adapter[SENDS_BATCHES] === true;
  }

  get timeoutMs(): number {
    return this.settings.operationTimeoutMs;
  }

  async read(id: string): Promise<ReadResult> {
    if (!this.#isReady) await this.waitUntilReady();
    const result = await this.#request('read', () => this.adapter.read(id));
    this.#checkTime('now', (result as ReadResult | undefined)?.now);
    if (result.record !== undefined) this.#checkRecord(result.record);
    return result;
  }

  /** Returns `undefined` if the adapter has no hint. A hint is quicker than a write, so it does not set `roundTripMs`. */
  async peek(id: string): Promise<StoredRecord | undefined> {
    if (!this.adapter.peek || !this.#isReady) return undefined;
    const record = await this.#request('peek', async () => this.adapter.peek?.(id));
    if (record !== undefined) this.#checkRecord(record);
    return record;
  }

  /** @param onAppliedLate is called if the adapter confirms the swap after this call has timed out */
  async swap(request: SwapRequest, onAppliedLate?: () => void): Promise<SwapResult> {
    if (!this.#isReady) await this.waitUntilReady();

    const onLateReply = (reply: SwapResult | undefined): void => {
      if (reply?.outcome === 'applied') onAppliedLate?.();
    };

    const result = await this.#request<SwapResult | undefined>('swap', () => this.adapter.swap(request), onLateReply);

    if (result?.outcome === 'applied') {
      if (result.writtenAt !== undefined) this.#checkTime('writtenAt', result.writtenAt);
    } else if (result?.outcome === 'conflict') {
      if (result.current !== undefined) this.#checkRecord(result.current);
    } else if (result?.outcome !== 'unknown') {
      throw this.#invalidReply("`outcome` must be 'applied', 'conflict' or 'unknown'");
    }

    return result;
  }

  /** @throws LockShutdownError after `close`, so that a late retry does not reopen the adapter's connections */
  async prepare(): Promise<void> {
    this.#assertOpen();
    await (this.#prepared ??= this.#prepareAdapter().catch((error: unknown) => {
      this.#prepared = undefined;
      throw error;
    }));
    this.#assertOpen();
    this.#isReady = true;
  }

  /** Like {@link prepare}, but with the timeout of a request. The adapter's `prepare` continues after a timeout. */
  async waitUntilReady(): Promise<void> {
    if (!this.#isReady) await this.#request('prepare', () => this.prepare());
  }

  /** Refuses all further calls. */
  close(): void {
    this.#isClosed = true;
    this.#isReady = false;
    this.#timers.close();
  }

  async #request<T>(method: string, send: () => Promise<T>, onLateReply?: (reply: T) => void): Promise<T> {
    const { timeoutMs } = this;
    const sentAt = systemClock.mono();
    let timer: ClockTimer | undefined;
    let hasTimedOut = false;
    try {
      const reply = await new Promise<T>((resolve, reject) => {
        const fail = (): void => {
          hasTimedOut = true;
          const message = `The lock backend did not respond to a ${method} request within ${String(timeoutMs)} ms. Check that the backend is reachable. If it is only slow, increase \`operationTimeout\`.`;
          reject(new LockBackendError(message, { backend: this.name, outcome: 'unknown', transient: true }));
        };

        timer = this.#timers.at(sentAt + timeoutMs, fail, { afterIo: true });
        Promise.resolve(send()).then((value) => (hasTimedOut ? onLateReply?.(value) : resolve(value)), reject);
      });

      // An unknown outcome usually means that the driver's own timeout has passed without a reply.
      if (method !== 'peek' && (reply as SwapResult | undefined)?.outcome !== 'unknown') {
        this.roundTripMs = systemClock.mono() - sentAt;
      }

      return reply;
    } finally {
      timer?.cancel();
    }
  }

  async #prepareAdapter(): Promise<void> {
    await this.previousClose;
    this.#assertOpen();
    await this.adapter.prepare?.();
  }

  #assertOpen(): void {
    if (this.#isClosed) throw new LockShutdownError({ backend: this.name });
  }

  #checkRecord(record: StoredRecord | null): void {
    if (typeof record?.version !== 'string' || typeof record.text !== 'string') {
      throw this.#invalidReply('a record must be undefined, or have the strings `version` and `text`');
    }

    this.#checkTime('writtenAt', record.writtenAt);
  }

  #checkTime(property: string, time: unknown): void {
    if (typeof time === 'number' && time >= MIN_TIME_MS && time < MAX_TIME_MS) return;
    const actual = typeof time === 'number' ? String(time) : `a value of type ${typeof time}`;
    throw this.#invalidReply(`\`${property}\` must be a number of milliseconds since the Unix epoch, got ${actual}`);
  }

  #invalidReply(problem: string): LockBackendError {
    const message = `The adapter '${this.name}' returned an invalid reply: ${problem}. Check the adapter and the stored record.`;
    return new LockBackendError(message, { backend: this.name, outcome: 'unknown' });
  }
}
