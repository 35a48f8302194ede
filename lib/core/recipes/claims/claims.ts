import { setImmediate } from 'node:timers/promises';
import type { BackendClient } from '../../backend/backend-client.js';
import { parseDuration } from '../../contract/duration.js';
import { LockBackendError, LockUsageError } from '../../contract/errors.js';
import { assertKnownOptions, parseBoolean } from '../../contract/option-checks.js';
import type { Settings } from '../../contract/options.js';
import { warnAboutMissingValues } from '../../diagnostics/missing-value.js';
import type { KeyScope } from '../../operations/lock-info.js';
import { parseKey } from '../../operations/operations.options.js';
import type { Clock } from '../../util/clock.js';
import { mapConcurrently } from '../../util/map-concurrently.js';
import { sleep } from '../../util/retry.js';
import { ClaimDecider } from './claim.decider.js';
import type { Claim, ClaimOptions, ConditionalClaimResult, ReleaseClaimOptions } from './claim.js';
import { encodeOwner, parseIfToken, toClaim, toClaimKey } from './claim.record.js';
import { GrantStore } from './grant-store.js';
import { KeyOverlapCheck } from './key-overlap.check.js';
import { RequestLimiter } from './request-limiter.js';

/** The minimum rejects most numbers that were meant as seconds. */
const TTL_BOUNDS = { min: 1_000, max: 365 * 24 * 60 * 60 * 1000 };
const READ_CONCURRENCY = 16;

/** Implements the claim methods of a Locker. */
export class Claims {
  readonly overlap: KeyOverlapCheck;
  readonly #grants: GrantStore;
  /** Has a limiter of its own, so that list pages do not delay renewals. */
  readonly #listedGrants: GrantStore;
  readonly #backend: string;
  readonly #releases = new Set<Promise<unknown>>();

  constructor(
    client: BackendClient,
    private readonly clock: Clock,
    private readonly defaults: Settings,
  ) {
    const limiter = new RequestLimiter(client, clock);
    this.overlap = new KeyOverlapCheck((key) => limiter.run(key, () => client.inspect(key)));
    this.#backend = client.backend.name;
    this.#grants = createGrantStore(client, limiter);
    this.#listedGrants = createGrantStore(client, new RequestLimiter(client, clock));
  }

  async claim(key: string, options: ClaimOptions): Promise<ConditionalClaimResult> {
    assertKnownOptions(options, ['owner', 'ttl', 'force', 'ifToken', 'namespace']);
    const { force = false, namespace } = options;
    const decider = new ClaimDecider({
      owner: encodeOwner(options.owner),
      ttlMs: parseDuration('ttl', options.ttl, TTL_BOUNDS),
      force: parseBoolean('force', force),
      ifToken: parseIfToken(options),
    });
    const { fullKey, claimKey } = this.#useKey(key, { namespace });
    warnAboutMissingValues(key);

    const update = this.#grants.update(claimKey, (...state) => decider.decide(...state));
    const [outcome] = await Promise.all([update, this.overlap.checkBackend(fullKey)]);
    if (!outcome) throw this.#createContentionError(fullKey);
    if (!outcome.grant) return { claimed: false };
    const claim = toClaim(key, claimKey, this.#backend, outcome.grant);
    if (outcome.claimed) return { claimed: true, claim };
    return { claimed: false, owner: claim.owner, expiresAt: claim.expiresAt };
  }

  async release(key: string, owner: string, options: ReleaseClaimOptions): Promise<boolean> {
    assertKnownOptions(options, ['ifToken', 'namespace']);
    const { fullKey, claimKey } = this.#useKey(key, { namespace: options.namespace });
    const release = this.#grants.release(claimKey, encodeOwner(owner), parseIfToken(options));
    this.#releases.add(release);
    const wasHeld = await release.finally(() => this.#releases.delete(release));
    if (wasHeld === undefined) throw this.#createContentionError(fullKey);
    return wasHeld;
  }

  async get(key: string, scope: KeyScope, grants = this.#grants): Promise<Claim | undefined> {
    const { claimKey } = this.#useKey(key, scope);
    const { active } = await grants.read(claimKey);
    return active && toClaim(key, claimKey, this.#backend, active);
  }

  async getMany(keys: readonly string[], scope: KeyScope): Promise<(Claim | undefined)[]> {
    if (!Array.isArray(keys)) throw new LockUsageError('getClaims() needs an array of keys. For one, use getClaim().');
    return await mapConcurrently(keys, READ_CONCURRENCY, (key: string) => this.get(key, scope, this.#listedGrants));
  }

  /**
   * Resolves when no release is running, or after `drainMs`. NestJS does not await `handleDisconnect()`, so the releases
   * of the sockets that a shutdown closes are still running when the Locker closes.
   */
  async drain(drainMs: number): Promise<void> {
    if (this.#releases.size === 0) return;
    const ended = new AbortController();
    const waitUntilIdle = async (): Promise<void> => {
      while (this.#releases.size > 0 && !ended.signal.aborted) {
        await Promise.allSettled(this.#releases);
        // Lets a caller that awaited one release start the next.
        await setImmediate();
      }
    };
    await Promise.race([waitUntilIdle(), sleep(drainMs, { signal: ended.signal, keepAlive: true, clock: this.clock })]);
    ended.abort();
  }

  #useKey(key: string, scope: KeyScope): { fullKey: string; claimKey: string } {
    const fullKey = parseKey(key, scope, this.defaults);
    this.overlap.rememberClaimKey(fullKey);
    return { fullKey, claimKey: toClaimKey(fullKey) };
  }

  #createContentionError(key: string): LockBackendError {
    const message = 'Other calls kept changing this claim, so this call gave up. Try again.';
    return new LockBackendError(message, { key, backend: this.#backend, outcome: 'unknown', transient: true });
  }
}

function createGrantStore(client: BackendClient, limiter: RequestLimiter): GrantStore {
  return new GrantStore({
    read: (key) => limiter.run(key, () => client.readMark(key)),
    replace: (key, ...change) => limiter.run(key, () => client.replaceMark(key, ...change)),
  });
}
