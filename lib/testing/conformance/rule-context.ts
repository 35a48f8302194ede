// The helpers for the conformance tests in the `*-rules.ts` files, each of which checks one rule of the `LockBackend`
// contract. A "hold" is the backend's grant of a key. It has a block of `count` fencing tokens that starts at `first`.
// A request asks for `turns` tokens, and a release reports how many were `used`.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type AcquireRequest, type Busy, type Hold, isBusy, type LockBackend } from '../../core/contract/backend.js';
import { LockBackendError } from '../../core/contract/errors.js';
import { withTimeout } from '../../core/time/watchdog.js';
import type { BackendFixture } from './backend-fixture.js';
import { DelayMonitor } from './delay-monitor.js';

/** Maps the title of each rule to the test that checks it. */
export type Rules = Readonly<Record<string, (context: RuleContext) => Promise<void>>>;

type RequestOverrides = Partial<AcquireRequest>;

/** A lease that outlasts every test. */
export const LONG_LEASE_MS = 60_000;

/** Long enough that a busy machine does not fail a correct backend. */
const DEFAULT_TIMEOUT_MS = 15_000;

const CONNECT_ATTEMPTS = 3;

/** The tolerance for a backend that rounds the start and end of a lease to whole milliseconds. */
export const ROUNDING_MS = 5;

/** The share of a short lease for which a test may be delayed. Several requests must fit in one lease. */
const TOLERATED_DELAY = 1 / 4;

/** The context of one conformance test: two clients of the same backend, and a key that no other test uses. */
export class RuleContext {
  readonly clientA: LockBackend;
  readonly clientB: LockBackend;
  readonly key = `suite:${randomUUID()}`;
  readonly delays = new DelayMonitor();
  readonly #leaseMs: number;
  readonly #timeoutMs: number;
  readonly #partitions = new Set<() => Promise<void>>();
  readonly #endController = new AbortController();
  /** Whether something in this test can expire during a delay: a short lease, a queue entry or a session. */
  #dependsOnTime: boolean;

  constructor(readonly fixture: BackendFixture) {
    this.clientA = fixture.open();
    this.clientB = fixture.open();
    this.#leaseMs = fixture.leaseMs ?? 300;
    this.#timeoutMs = fixture.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    this.#dependsOnTime = fixture.silence !== undefined;
  }

  /** The length of a short lease. A test that reads it depends on time. */
  get leaseMs(): number {
    this.#dependsOnTime = true;
    return this.#leaseMs;
  }

  /** Runs a test. If a delay can explain its failure, the error names the delay instead of accusing the backend. */
  async run(check: Rules[string]): Promise<void> {
    this.delays.start();

    try {
      await check(this);
    } catch (error) {
      const delay = this.delays.getLongest();
      const isInconclusive = this.#dependsOnTime && delay.ms > TOLERATED_DELAY * this.#leaseMs;
      if (!isInconclusive || !(error instanceof assert.AssertionError)) throw error;
      throw new Error(
        `The test is inconclusive, because ${delay.cause} for ${delay.ms.toFixed(0)} ms, and a short lease lasts only ${String(this.#leaseMs)} ms. After such a delay, a correct backend can fail too. Run the test again, or raise \`leaseMs\` in the fixture.`,
        { cause: error },
      );
    } finally {
      this.delays.stop();
    }
  }

  /**
   * Awaits `promise`, and fails the test if that takes too long. `expectation` describes the awaited event in the failure
   * message.
   */
  expectSoon<T>(expectation: string, promise: Promise<T>): Promise<T> {
    const onTimeout = (): never =>
      assert.fail(`timed out after ${String(this.#timeoutMs)} ms waiting for ${expectation}`);
    return withTimeout(promise, this.#timeoutMs, { onTimeout, keepAlive: true });
  }

  /** Aborts when the test ends, even if it fails, so that the remaining waiters stop. */
  get endSignal(): AbortSignal {
    return this.#endController.signal;
  }

  /** Connects both clients in advance, so that connection time does not affect the timing of a test. */
  async connect(): Promise<void> {
    for (const client of [this.clientA, this.clientB]) await pingWithRetry(client);
  }

  /** Sends an acquire request. By default it has a new owner and does not wait, even on a backend with a queue. */
  async acquire(client: LockBackend, overrides: RequestOverrides = {}): Promise<Hold | Busy> {
    const { signal } = new AbortController();
    const defaults = {
      key: this.key,
      owner: randomUUID(),
      leaseMs: LONG_LEASE_MS,
      turns: 1,
      mode: 'exclusive' as const,
      mayWait: false,
      signal,
    };
    const request = { ...defaults, ...overrides };
    if (request.mayWait) this.#dependsOnTime = true;
    const send = (): Promise<Hold | Busy> => client.acquire(request);
    // A request that waits in the backend's queue is slow on purpose.
    const result = await (request.mayWait && client.waits ? send() : this.delays.measure(send));
    return isBusy(result) ? result : this.delays.measureCalls(result, ['renew', 'release']);
  }

  async expectGrant(client: LockBackend, overrides?: RequestOverrides): Promise<Hold> {
    const result = await this.acquire(client, overrides);
    if (isBusy(result)) assert.fail('the backend returned busy although the key is available');
    return result;
  }

  async expectBusy(client: LockBackend, overrides?: RequestOverrides): Promise<Busy> {
    const result = await this.acquire(client, overrides);
    if (!isBusy(result)) assert.fail('the backend granted the key although it is not available');
    return result;
  }

  /** Polls until the key is granted. `at` is the monotonic time just after the grant. */
  async pollUntilGranted(client: LockBackend, expiresInMs = this.leaseMs): Promise<{ hold: Hold; at: number }> {
    const timeoutMs = expiresInMs + this.#timeoutMs;
    const until = performance.now() + timeoutMs;

    do {
      const result = await this.acquire(client);
      if (!isBusy(result)) return { hold: result, at: performance.now() };
      await sleep(3);
    } while (performance.now() < until);

    assert.fail(`the key did not become free within ${String(timeoutMs)} ms`);
  }

  /** Returns a hold whose lease has expired without a renewal. No client has accessed the key since the grant. */
  async createExpiredHold(client: LockBackend, overrides?: RequestOverrides): Promise<Hold> {
    const hold = await this.expectGrant(client, { leaseMs: this.leaseMs, ...overrides });
    const heal = this.silence(client);
    await sleep(this.leaseMs + 2 * ROUNDING_MS);
    await heal();
    return hold;
  }

  /**
   * Partitions a client of a session-based backend, so that its holds expire. Returns a function that ends the
   * partition.
   */
  silence(client: LockBackend): () => Promise<void> {
    const heal = this.fixture.silence?.(client);
    if (heal) this.#partitions.add(heal);

    return async () => {
      if (heal && this.#partitions.delete(heal)) await heal();
    };
  }

  async close(): Promise<void> {
    this.#endController.abort();
    for (const heal of this.#partitions) await heal();
    await this.clientA.close?.();
    await this.clientB.close?.();
    await this.fixture.close();
  }
}

/** Retries transient errors, because a client on a busy machine may not connect within one operation timeout. */
async function pingWithRetry(client: LockBackend): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await client.ping();
      return;
    } catch (error) {
      if (!(error instanceof LockBackendError && error.transient) || attempt === CONNECT_ATTEMPTS) throw error;
    }
  }
}

/** Returns the token that follows the first `used` tokens of `hold`. */
export function tokenAfter(hold: Hold, used: number = hold.count): bigint {
  return hold.first + BigInt(used);
}
