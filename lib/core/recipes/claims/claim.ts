import type { Duration } from '../../contract/duration.js';
import type { KeyScope } from '../../operations/lock-info.js';

/** Options of `claim()`. */
export interface ClaimOptions extends KeyScope {
  /**
   * Who the claim belongs to, such as a browser tab or a workflow run: 1 to 256 bytes of UTF-8, without control
   * characters. All callers that pass the same owner share the claim.
   */
  readonly owner: string;
  /** How long the claim lasts from now, unless it is renewed. From 1 s to 365 days. */
  readonly ttl: Duration;
  /** Takes the claim over from its current owner, who is not notified. Default: `false`. */
  readonly force?: boolean | undefined;
}

/** Options of a `claim()` call that applies only to a claim that the caller has seen, such as a heartbeat. */
export interface ConditionalClaimOptions extends ClaimOptions {
  /**
   * The token that the current claim must have, as a bigint or a decimal string. Its owner must match too, unless `force`
   * is set. Otherwise the call changes nothing, even if the key is free. `undefined` is refused.
   */
  readonly ifToken: bigint | string;
}

/** Options of `releaseClaim()`. */
export interface ReleaseClaimOptions extends KeyScope {
  /** Ends the claim only if it has this token, as a bigint or a decimal string. An explicit `undefined` is refused. */
  readonly ifToken?: bigint | string;
}

/**
 * A claim at the time that it was read or written. Pass it to `fencedTransaction()`, `fencedUpdate()` or `guard()` in
 * place of a lease. A transaction then uses 10 s as the lease length, and an expired claim still commits until a newer
 * owner has raised the fence.
 */
export interface Claim {
  /** The key as the caller passed it. */
  readonly key: string;
  /** Who the claim belongs to. */
  readonly owner: string;
  /** When the claim ends unless it is renewed, by the backend's clock. */
  readonly expiresAt: Date;
  /** The fencing token. A renewal keeps it, and every new claim on the key gets a larger one. It is not a secret. */
  readonly token: bigint;
  /** The name of the claim's record and of its fence. It differs from the `storeKey` of a lease on the same key. */
  readonly storeKey: string;
  /** The type of backend, such as `redis` or `postgres`. */
  readonly backend: string;
  /** Serialises the claim, with the token as a decimal string. */
  toJSON(): Omit<Claim, 'token' | 'toJSON'> & { readonly token: string };
}

/** The result of `claim()`. A refusal has no token, so it cannot be used for a fenced write by mistake. */
export type ClaimResult =
  | {
      /** The caller's owner has the claim. */
      readonly claimed: true;
      /** The new or renewed claim. */
      readonly claim: Claim;
    }
  | {
      /** Another owner has the claim. */
      readonly claimed: false;
      /** The current owner. */
      readonly owner: string;
      /** When that owner's claim ends unless it is renewed, by the backend's clock. */
      readonly expiresAt: Date;
    };

/** The result of `claim()` with `ifToken`. A refusal can also name the caller's own owner, whose claim has another token. */
export type ConditionalClaimResult =
  | ClaimResult
  | {
      /** The key has no claim. */
      readonly claimed: false;
      /** Absent, because the key is free. */
      readonly owner?: undefined;
      /** Absent, because the key is free. */
      readonly expiresAt?: undefined;
    };
