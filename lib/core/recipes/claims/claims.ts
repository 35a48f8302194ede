import type { BackendClient } from '../../backend/backend-client.js';
import { parseDuration } from '../../contract/duration.js';
import { LockBackendError, LockUsageError } from '../../contract/errors.js';
import { assertKnownOptions, parseBoolean } from '../../contract/option-checks.js';
import type { Settings } from '../../contract/options.js';
import { warnAboutMissingValues } from '../../diagnostics/missing-value.js';
import type { KeyScope } from '../../operations/lock-info.js';
import { parseKey } from '../../operations/operations.options.js';
import { mapConcurrently } from '../../util/map-concurrently.js';
import type { Claim, ClaimOptions, ClaimResult } from './claim.js';
import { encodeOwner, toClaim, toClaimKey } from './claim.record.js';
import { getNextToken, type Grant, GrantStore } from './grant-store.js';
import { KeyOverlapCheck } from './key-overlap.check.js';

/** The minimum rejects most numbers that were meant as seconds. */
const TTL_BOUNDS = { min: 1_000, max: 365 * 24 * 60 * 60 * 1000 };
const READ_CONCURRENCY = 16;

/** Implements the claim methods of a Locker. */
export class Claims {
  readonly overlap: KeyOverlapCheck;
  readonly #grants: GrantStore;
  readonly #backend: string;

  constructor(
    client: BackendClient,
    private readonly defaults: Settings,
  ) {
    this.overlap = new KeyOverlapCheck(client);
    this.#backend = client.backend.name;
    this.#grants = new GrantStore({
      read: (key) => client.readMark(key),
      replace: (...change) => client.replaceMark(...change),
    });
  }

  async claim(key: string, options: ClaimOptions): Promise<ClaimResult> {
    assertKnownOptions(options, ['owner', 'ttl', 'force', 'namespace']);
    const { force = false, namespace } = options;
    const owner = encodeOwner(options.owner);
    const ttlMs = parseDuration('ttl', options.ttl, TTL_BOUNDS);
    parseBoolean('force', force);
    const { fullKey, claimKey } = this.#useKey(key, { namespace });
    warnAboutMissingValues(key);

    let firstSeenToken: number | undefined;
    const update = this.#grants.update<Grant>(claimKey, (snapshot) => {
      const { active, lastToken, now } = snapshot;
      firstSeenToken ??= lastToken;
      // `force` only displaces the claim that this call found. A newer one may be a takeover from this very call.
      const mayDisplace = force && lastToken === firstSeenToken;
      if (active && active.owner !== owner && !mayDisplace) return { result: active };
      const token = active?.owner === owner ? active.token : getNextToken(snapshot);
      const write = { token, endsAt: Math.ceil(now + ttlMs), owner };
      return { result: write, write };
    });
    const [grant] = await Promise.all([update, this.overlap.checkBackend(fullKey)]);
    if (!grant) throw this.#createContentionError(fullKey);
    const claim = toClaim(key, claimKey, this.#backend, grant);
    if (grant.owner === owner) return { claimed: true, claim };
    return { claimed: false, owner: claim.owner, expiresAt: claim.expiresAt };
  }

  async release(key: string, owner: string, scope: KeyScope): Promise<boolean> {
    const { fullKey, claimKey } = this.#useKey(key, scope);
    const wasHeld = await this.#grants.release(claimKey, encodeOwner(owner));
    if (wasHeld === undefined) throw this.#createContentionError(fullKey);
    return wasHeld;
  }

  async get(key: string, scope: KeyScope): Promise<Claim | undefined> {
    const { claimKey } = this.#useKey(key, scope);
    const { active } = await this.#grants.read(claimKey);
    return active && toClaim(key, claimKey, this.#backend, active);
  }

  async getMany(keys: readonly string[], scope: KeyScope): Promise<(Claim | undefined)[]> {
    if (!Array.isArray(keys)) throw new LockUsageError('getClaims() needs an array of keys. For one, use getClaim().');
    return await mapConcurrently(keys, READ_CONCURRENCY, (key: string) => this.get(key, scope));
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
