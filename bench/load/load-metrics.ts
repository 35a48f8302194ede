import type { Metrics } from '../support/benchmark.js';
import type { Hold } from '../support/grant-metrics.js';
import { FAILED_CALLS } from '../support/samples.js';
import { percentile } from '../support/statistics.js';
import type { RequestRecord } from './requests.js';

/** The requests of each process. */
export type RequestLogs = readonly (readonly RequestRecord[])[];

export interface SummaryOptions {
  /** The end of the warm-up, in monotonic ms. Earlier requests still occupy the key, but their waits do not count. */
  readonly from: number;
  /** The hold time that the physical limit assumes for a request that did not get the lock. */
  readonly holdMs: number;
  /** The wait that is counted for a request that did not get the lock, so that failing fast gains nothing. */
  readonly waitMs: number;
}

/**
 * Returns the physical limit: the wait of each request in a first-come, first-served queue without any overhead.
 *
 * @param requests in the order of their arrival
 */
export function listIdealWaits(requests: readonly { readonly arrived: number; readonly holdMs: number }[]): number[] {
  let freeAt = -Infinity;
  return requests.map(({ arrived, holdMs }) => {
    const granted = Math.max(arrived, freeAt);
    freeAt = granted + holdMs;
    return granted - arrived;
  });
}

/** Returns the holds of all processes, sorted by grant time. */
export function listHolds(logs: RequestLogs): (Hold & RequestRecord & { readonly process: number })[] {
  return logs
    .flatMap((log, process) => log.flatMap((request) => (request.hold ? { ...request, ...request.hold, process } : [])))
    .sort((a, b) => a.granted - b.granted);
}

/** Returns the time from each release to the next grant, if that went to a caller that waited in another process. */
export function listHandoffs(logs: RequestLogs, from: number): number[] {
  return listHolds(logs).flatMap(({ process, arrived, called, granted }, i, holds) => {
    const previous = holds[i - 1];
    const isHandoff = previous && previous.process !== process && called < previous.released;
    return isHandoff && arrived >= from ? granted - previous.released : [];
  });
}

export function summariseRequests(logs: RequestLogs, { from, holdMs, waitMs }: SummaryOptions): Metrics {
  const all = logs.flat().sort((a, b) => a.arrived - b.arrived);
  const measured = all.filter(({ arrived }) => arrived >= from);
  const waits = measured.map(({ arrived, hold }) => (hold ? hold.granted - arrived : waitMs));
  const idealWaits = listIdealWaits(
    all.map(({ arrived, hold }) => ({ arrived, holdMs: hold ? hold.released - hold.granted : holdMs })),
  ).slice(all.length - measured.length);
  const timerDelays = measured.map(({ arrived, called }) => called - arrived);
  return {
    'wait p99 ms': percentile(waits, 99),
    'limit p99 ms': percentile(idealWaits, 99),
    'wait p50 ms': percentile(waits, 50),
    'limit p50 ms': percentile(idealWaits, 50),
    'timer delay p50 ms': percentile(timerDelays, 50),
    'handoff p50 ms': percentile(listHandoffs(logs, from), 50),
    [FAILED_CALLS]: all.filter(({ failure }) => failure !== undefined).length,
  };
}
