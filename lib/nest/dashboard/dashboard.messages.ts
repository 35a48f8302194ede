/* The JSON that the controller and the page exchange. It is not a public API: both sides ship together. */

import type { Gap, HolderInfo, JobInfo, LockInfo, RevokeResult } from '../../core/operations/lock-info.js';
import type { JobPause } from '../../core/recipes/jobs/records/job.status.js';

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

/** An election whose leader was listed recently, and no longer is. */
export interface FormerLeader {
  readonly key: string;
  /** The leader as it was last seen. */
  readonly holder: HolderInfo;
  /** Whether a process that no heartbeat names yet holds the key. `undefined` if the backend could not be asked. */
  readonly isHeld: boolean | undefined;
}

/** One reading of one backend. */
export interface BackendState {
  /** The kind of backend, such as `redis`. */
  readonly kind: string;
  /** `undefined` if the dashboard shows all keys. */
  readonly namespace: string | undefined;
  /** Why the backend does not answer a ping. */
  readonly outage: string | undefined;
  readonly locks: readonly LockInfo[];
  /** The number of held keys that `limit` leaves out. None of them has waiters, or belongs to a job or a leader. */
  readonly unlistedKeys: number;
  readonly formerLeaders: readonly FormerLeader[];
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
  /** The ID of the holder. */
  readonly id: string;
  readonly reason: string;
}

/** The body of `POST api/revoke` that pauses a job. */
export interface PauseJobRequest extends Omit<RevokeRequest, 'id'> {
  readonly command: 'pause';
}

/** The body of `POST api/revoke` that resumes a job. */
export interface ResumeJobRequest extends Omit<RevokeRequest, 'id'> {
  /** Skipping is a command and not a flag, so that a server that does not know it refuses the request. */
  readonly command: 'resume' | 'resumeAndSkip';
  /** The pause that the user saw. No other pause is ended. */
  readonly pause: Json<JobPause>;
}

export type JobCommandRequest = PauseJobRequest | ResumeJobRequest;

export interface JobCommandResponse {
  readonly outcome: 'paused' | 'alreadyPaused' | 'resumed' | 'notPaused' | 'otherPause';
  /** With `alreadyPaused`, the pause that stays. */
  readonly pause?: Json<JobPause>;
}

/** The response of `POST api/revoke` for a lease or a claim. */
export type RevokeResponse = Pick<RevokeResult, 'outcome' | 'freeInMs' | 'hasNewerReaders'>;

/** The response of a request that the dashboard refused or could not complete. */
export interface ErrorResponse {
  readonly statusCode: number;
  readonly message: string;
}
