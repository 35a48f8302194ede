import { appendFileSync } from 'node:fs';
import { relative } from 'node:path';
import type { Period } from './period.js';
import { measureStall, type Stall, type StallHistory } from './stall-history.js';
import { StallMonitor } from './stall-monitor.js';
import { printNote } from '../print-note.js';

export const MAX_ATTEMPTS = 3;
const MAX_RETRIES_PER_FILE = 10;

/** The smallest stall that can cause a failure, and when it must have happened. */
export type RequiredStall = (Pick<Stall, 'pauseMs'> | Pick<Stall, 'delayMs'>) & {
  /** The period of each failed call. A stall must have hit every one of them. */
  readonly during: readonly Period[];
  /** How long one call can take, if the test knows only a longer period around it. Delays add up only over this time. */
  readonly withinMs?: number;
};

/**
 * A failure that a stalled machine can cause. Throw it only after the round's safety assertions have passed, and never for a safety
 * violation: two holders, a token that goes backwards, a lost update, or a grant before the previous lease ended.
 */
export class TimingFailure extends Error {
  override readonly name = 'TimingFailure';

  constructor(
    message: string,
    readonly explainedBy: RequiredStall,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

/** @throws TimingFailure if the limit was reached. Only a delay in that period, as long as the excess, explains it. */
export function assertInTime(what: string, period: Period, limitMs: number): void {
  const tookMs = period.until - period.from;
  if (tookMs < limitMs) return;
  const message = `${what} took ${Math.round(tookMs)} ms, and the limit is ${Math.round(limitMs)} ms`;
  throw new TimingFailure(message, { delayMs: tookMs - limitMs, during: [period] });
}

/** Creates a `retryOnStall` with its own retry budget. */
export function createRetryOnStall(
  startMonitor: () => Pick<StallMonitor, 'read' | 'stop'>,
  record: (reason: string) => void,
): <T>(round: () => Promise<T>) => Promise<T> {
  let totalRetries = 0;
  return async (round) => {
    const monitor = startMonitor();
    try {
      for (let attempt = 1; ; attempt++) {
        await monitor.read();
        try {
          return await round();
        } catch (error) {
          if (!(error instanceof TimingFailure)) throw error;
          const { isExplained, evidence } = compare(await monitor.read(), error);
          const reason = `${error.message} (${evidence})`;
          if (!isExplained) throw new Error(`${reason}. No stall explains this failure.`, { cause: error });
          if (attempt === MAX_ATTEMPTS || totalRetries === MAX_RETRIES_PER_FILE)
            throw new Error(`${reason}. No retries are left.`, { cause: error });
          totalRetries++;
          record(reason);
        }
      }
    } finally {
      await monitor.stop();
    }
  };
}

/**
 * Runs one round of a test, and retries it only if it throws a {@link TimingFailure} and each failed call was hit by a stall
 * that is long enough to explain it. Jest loads this module once per spec file, so each file has its own budget.
 */
export const retryOnStall = createRetryOnStall(() => new StallMonitor(), recordStall);

function compare(history: StallHistory, { explainedBy }: TimingFailure): { isExplained: boolean; evidence: string } {
  const { during, withinMs } = explainedBy;
  if (during.length === 0) return { isExplained: false, evidence: 'no failed call was named' };
  const stalls = during.map((period) => measureStall(history, period, withinMs));
  const [kind, requiredMs] =
    'pauseMs' in explainedBy ? (['pause', explainedBy.pauseMs] as const) : (['delay', explainedBy.delayMs] as const);
  const measuredMs = Math.min(...stalls.map((stall) => stall[`${kind}Ms`]));
  return {
    isExplained: measuredMs >= requiredMs,
    evidence: `machine ${kind}: ${Math.round(measuredMs)} ms measured, ${Math.round(requiredMs)} ms required`,
  };
}

/** `npm test` names a log file and prints it at the end. When Jest runs on its own, the line is printed immediately. */
export function recordStall(reason: string): void {
  const { testPath = '', currentConcurrentTestName, currentTestName } = expect.getState();
  const test = currentConcurrentTestName?.() ?? currentTestName ?? '';
  const line = `${relative(process.cwd(), testPath)}: ${test}: ${reason}`.replaceAll('\n', ' ');
  const log = process.env['LOCKED_RETRY_LOG'];
  if (log) appendFileSync(log, `${line}\n`);
  else printNote(`Machine stall: ${line}`);
}
