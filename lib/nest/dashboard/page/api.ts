// The page's requests to `dashboard.controller.ts`, and the types of the responses.

import type {
  ClaimsResponse,
  DashboardState,
  ErrorResponse,
  JobCommandRequest,
  JobCommandResponse,
  Json,
  RevokeClaimRequest,
  RevokeRequest,
  RevokeResponse,
} from '../dashboard.messages.js';

export type State = Json<DashboardState>;
export type Lock = State['locks'][number];
export type Holder = Lock['holders'][number];
export type Waiter = Lock['waiters'][number];
export type Chain = State['chains'][number];
export type FormerLeader = State['formerLeaders'][number];
export type Job = State['jobs'][number];
export type JobState = Job['states'][number];
export type Claim = Json<ClaimsResponse>['claims'][number];

const TIMEOUT_MS = 15_000;
const SIGN_IN = 'Reload the page to sign in again.';

export function fetchState(backend: string): Promise<State> {
  return request(`state?${new URLSearchParams({ backend }).toString()}`, {});
}

export async function fetchClaims(backend: string, key: string): Promise<readonly Claim[]> {
  const headers = { 'X-Search': new URLSearchParams({ backend, key }).toString() };
  return (await request<Json<ClaimsResponse>>('claims', { headers })).claims;
}

export function sendRevoke(body: RevokeRequest | RevokeClaimRequest): Promise<RevokeResponse> {
  return post(body);
}

export function sendJobCommand(body: JobCommandRequest): Promise<JobCommandResponse> {
  return post(body);
}

export function getMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function post<T>(body: object): Promise<T> {
  const headers = { 'Content-Type': 'application/json' };
  return request('revoke', { method: 'POST', headers, body: JSON.stringify(body) });
}

/** @throws Error with a message for the user */
async function request<T>(path: string, init: RequestInit): Promise<T> {
  // Only the browser knows the public path of the page, because a proxy can add a prefix.
  const url = `${location.origin}${location.pathname.replace(/\/+$/, '')}/api/${path}`;
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(url, { ...init, signal, redirect: 'manual' }).catch((cause: unknown) => {
    const problem = signal.aborted ? `did not respond within ${TIMEOUT_MS / 1_000} s` : 'cannot be reached';
    throw new Error(`The server ${problem}.`, { cause });
  });
  if (response.type === 'opaqueredirect') throw new Error(`The server redirected the request. ${SIGN_IN}`);
  // A proxy or a login page can respond with HTML.
  const body: unknown = await response.json().catch(() => undefined);
  if (response.ok && body !== undefined) return body as T;
  if (response.ok) throw new Error(`The response is not JSON. ${SIGN_IN}`);
  const message = (body as Partial<ErrorResponse> | null | undefined)?.message;
  const details = response.status === 401 ? SIGN_IN : typeof message === 'string' ? message : '';
  throw new Error(`The server responded with status ${response.status}. ${details.replace(/[^.]$/, '$&.')}`.trim());
}
