/* The JSON that the controller and the page exchange. It is not a public API: both sides ship together. */

import type { Gap, HolderInfo, JobInfo, LockInfo, RevokeResult } from '../../core/operations/lock-info.js';

/** The type of a value after `JSON.stringify()` and `JSON.parse()`. */
export type Json<T> = T extends Date ? string : T extends object ? { readonly [K in keyof T]: Json<T[K]> } : T;

/** A link outside the dashboard's namespace has neither a key nor a holder. */
export interface VisibleLink {
  readonly key: string | undefined;
  readonly holder: HolderInfo | undefined;
}

export interface VisibleChain {
  readonly links: readonly VisibleLink[];
  readonly isCycle: boolean;
}

/** One reading of one backend. */
export interface BackendState {
  /** The kind of backend, such as `redis`. */
  readonly kind: string;
  /** `undefined` if the dashboard shows all keys. */
  readonly namespace: string | undefined;
  readonly locks: readonly LockInfo[];
  readonly chains: readonly VisibleChain[];
  readonly gaps: readonly Gap[];
  readonly jobs: readonly JobInfo[];
  /** Why the jobs could not be read. */
  readonly jobsError: string | undefined;
}

/** The response of `GET api/state`. */
export interface DashboardState extends BackendState {
  /** The name of the backend in LockModule. */
  readonly backend: string;
  readonly backends: readonly string[];
  readonly allowRevoke: boolean;
}

export interface VisibleClaim {
  /** The full key. */
  readonly key: string;
  readonly owner: string;
  readonly token: string;
  readonly expiresAt: Date;
  /** By the backend's clock. */
  readonly expiresInMs: number;
}

/** The response of `GET api/claims`. The header `X-Search` has the query, because servers log URLs. */
export interface ClaimsResponse {
  readonly claims: readonly VisibleClaim[];
}

/** The body of `POST api/revoke` for a claim. */
export interface RevokeClaimRequest extends Omit<RevokeRequest, 'id'> {
  readonly claimToken: string;
}

/** The body of `POST api/revoke` for a lease. */
export interface RevokeRequest {
  readonly backend: string;
  /** The full key. */
  readonly key: string;
  /** The ID of the grant. */
  readonly id: string;
  readonly reason: string;
}

/** The response of `POST api/revoke`. */
export type RevokeResponse = Pick<RevokeResult, 'outcome' | 'freeInMs'>;

/** The response of a request that the dashboard refused or could not complete. */
export interface ErrorResponse {
  readonly statusCode: number;
  readonly message: string;
}
