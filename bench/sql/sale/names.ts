// The performance page finds the saved results by these names.
import { NESTJS_LOCKED } from '../../support/subject.js';
import { ROW_LOCK, SET_NX } from '../fenced/case-names.js';

export const PROCESSES = 4;
/** The numbers of concurrent buyers, in all processes together. */
export const CROWDS = [4, 20, 200] as const;
export const LARGEST_CROWD = CROWDS[2];
export const BATCH_SIZE = 100;
/** Eight times the default of `handOver.time`. */
export const LONG_HANDOVER_MS = 200;

/** The name of each contestant's case. */
export const CASES = {
  rowLock: ROW_LOCK,
  atomicUpdate: 'atomic UPDATE',
  setNx: SET_NX,
  locked: NESTJS_LOCKED,
  longHandover: `${NESTJS_LOCKED}, long handover`,
  batch: `${NESTJS_LOCKED}, batch`,
  manualBatch: `${ROW_LOCK}, batched manually`,
  noLock: 'no lock',
} as const;
export type Contestant = keyof typeof CASES;

/** The options of `@Locked`, for the contestants that use nestjs-locked. */
export const LOCK_OPTIONS = {
  locked: {},
  longHandover: { handOver: { time: LONG_HANDOVER_MS } },
  batch: { batch: BATCH_SIZE },
} as const;
export type OwnContestant = keyof typeof LOCK_OPTIONS;

export function isOwnContestant(contestant: Contestant): contestant is OwnContestant {
  return contestant in LOCK_OPTIONS;
}

export type Quantity = 'sales/s' | 'p99 ms' | 'read p90 ms';
export const getMetric = (buyers: number, quantity: Quantity): string => `${String(buyers)} buyers: ${quantity}`;
export const BAD_ITEMS_METRIC = '1 % bad: sales/s';
/** These belong to the case with `batch`, which alternates the two methods. */
export const ALONE_METRICS = { locked: 'alone, without batch: ms', batch: 'alone, with batch: ms' } as const;
