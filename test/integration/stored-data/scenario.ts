// What the recorded release and the specs agree on. The fixtures contain these values, so only add to them.
import type { Schedule } from 'nestjs-locked/core';

/** The first storage format that has each kind of record. */
export const FIRST_FORMAT = {
  marks: 2,
  catalogue: 3,
  claims: 4,
  lateRuns: 6,
  jobFacts: 7,
  generations: 7,
  jobRecovery: 8,
  lateEnds: 9,
};

export const NAMESPACE = 'shop';

export const KEYS = {
  /** Not ASCII, because backends and fence tables encode such keys. */
  released: 'stock:café',
  crashedHolder: 'stock:tea',
  finishedOnce: 'import',
  failedOnce: 'export',
  finishedJob: 'report',
  crashedJob: 'cleanup',
  lateJob: 'backup',
  lateEndedJob: 'compact',
  pausedJob: 'settle',
  skippedJob: 'remind',
  idlyResumedJob: 'archive',
  lostJob: 'reindex',
  cachedValue: 'prices',
  cachedNull: 'discount',
  invalidatedValue: 'rates',
  claim: 'document:1',
  /** So long that the key of its claim is hashed. */
  longClaim: 'd'.repeat(505),
  nestjsLock: 'invoice',
};

export const OWNER = 'editor-ü';
export const PAUSE_REASON = 'The bank is down';
export const CACHED_VALUE = { tea: 3 };

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;

/** An hourly schedule that includes this tick. */
export function hourlyFrom(tick: number): Schedule {
  const lastDue = (at: number): number => tick + Math.floor((at - tick) / HOUR_MS) * HOUR_MS;
  return { lastDue, nextDue: (after) => lastDue(after) + HOUR_MS };
}

/** What the release returned to its caller. A value is absent if the release lacks the feature. */
export interface Results {
  /** When the recording started, in ms since the Unix epoch. It is also the tick of all jobs. */
  startedAt: number;
  /** The token of the holder before the last one of `KEYS.released`. */
  staleToken: string;
  /** The token of the last holder of `KEYS.released`, which has raised the fence. */
  lastToken: string;
  crashedToken: string;
  /** The token of the claim that `OWNER` has taken over. */
  staleClaimToken?: string;
  /** The token of the claim of `OWNER`, which has raised the fence. */
  claimToken?: string;
  claimExpiresAt?: string;
  nestjsLockToken?: number;
  /** When the release found that the backend had lost the record of `KEYS.lostJob`. */
  historyLostAt?: string;
}
