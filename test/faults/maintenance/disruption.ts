import type { Call } from './history.js';

/** How much an operation disturbed the instances. */
export interface Disruption {
  /** The number of failed calls for each combination of kind and error code, such as `order LOCK_BACKEND`. */
  readonly failedCalls: Readonly<Record<string, number>>;
  /** The longest time from an order's call until that call, or a later one of its instance, got an answer. */
  readonly longestLockPauseMs: number;
  /** The longest time between two confirmed sales. */
  readonly longestSalePauseMs: number;
}

/** @param since the start of the operation */
export function measureDisruption(allCalls: readonly Call[], since: number): Disruption {
  const calls = allCalls.filter(({ settledAt }) => settledAt > since);
  const failedCalls: Record<string, number> = {};
  for (const { kind, error } of calls) {
    if (!error) continue;
    const name = `${kind} ${error.code}`;
    failedCalls[name] = (failedCalls[name] ?? 0) + 1;
  }
  return { failedCalls, longestLockPauseMs: findLockPause(calls), longestSalePauseMs: findSalePause(calls, since) };
}

function findLockPause(calls: readonly Call[]): number {
  const latestFirst = calls.filter(({ kind }) => kind === 'order').sort((a, b) => b.calledAt - a.calledAt);
  const nextAnswers = new Map<number, number>();
  let longest = 0;
  for (const { instance, calledAt, settledAt, hold, error } of latestFirst) {
    if (hold || !error) nextAnswers.set(instance, hold?.startedAt ?? settledAt);
    longest = Math.max(longest, (nextAnswers.get(instance) ?? settledAt) - calledAt);
  }
  return Math.round(longest);
}

function findSalePause(calls: readonly Call[], since: number): number {
  const sales = calls.filter(({ kind, error }) => kind === 'sale' && !error);
  const times = sales.map(({ settledAt }) => settledAt).sort((a, b) => a - b);
  const pauses = times.map((time, i) => time - (times[i - 1] ?? since));
  return Math.round(Math.max(0, ...pauses));
}
