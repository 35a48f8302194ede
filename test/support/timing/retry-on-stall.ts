import { appendFileSync } from 'node:fs';
import { relative } from 'node:path';
import { type Stall, StallMonitor } from './stall-monitor.js';
import { printNote } from '../print-note.js';

export const MAX_ATTEMPTS = 3;
const MAX_RETRIES_PER_FILE = 10;

/**
 * A failure that a stalled machine can cause. Throw it only after the round's safety assertions have passed, and never for a safety
 * violation: two holders, a token that goes backwards, a lost update, or a grant before the previous lease ended.
 */
export class TimingFailure extends Error {
  override readonly name = 'TimingFailure';

  /** @param explainedBy the smallest stall that can cause this failure */
  constructor(
    message: string,
    readonly explainedBy: Pick<Stall, 'pauseMs'> | Pick<Stall, 'delayMs'>,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

/** @throws TimingFailure if the limit was reached. Only a delay as long as the excess explains it. */
export function assertInTime(what: string, tookMs: number, limitMs: number): void {
  if (tookMs < limitMs) return;
  const message = `${what} took ${Math.round(tookMs)} ms, and the limit is ${Math.round(limitMs)} ms`;
  throw new TimingFailure(message, { delayMs: tookMs - limitMs });
}

/** @param resetStall discards the stall measured so far. Call it after a slow setup, whose stalls explain nothing. */
type Round<T> = (resetStall: () => Promise<unknown>) => Promise<T>;

/** Creates a `retryOnStall` with its own retry budget. */
export function createRetryOnStall(
  startMonitor: () => Pick<StallMonitor, 'take' | 'stop'>,
  record: (reason: string) => void,
): <T>(round: Round<T>) => Promise<T> {
  let totalRetries = 0;
  return async (round) => {
    const monitor = startMonitor();
    try {
      for (let attempt = 1; ; attempt++) {
        await monitor.take();
        try {
          return await round(() => monitor.take());
        } catch (error) {
          if (!(error instanceof TimingFailure)) throw error;
          const { isExplained, evidence } = compare(await monitor.take(), error);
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
 * Runs one round of a test, and retries it only if it throws a {@link TimingFailure} and the stall measured during the round is long
 * enough to explain that failure. Jest loads this module once per spec file, so each file has its own budget.
 */
export const retryOnStall = createRetryOnStall(() => new StallMonitor(), recordStall);

function compare(stall: Stall, { explainedBy }: TimingFailure): { isExplained: boolean; evidence: string } {
  const [kind, measuredMs, requiredMs] =
    'pauseMs' in explainedBy
      ? (['pause', stall.pauseMs, explainedBy.pauseMs] as const)
      : (['delay', stall.delayMs, explainedBy.delayMs] as const);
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
