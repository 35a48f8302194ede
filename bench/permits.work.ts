import { setTimeout as pause } from 'node:timers/promises';
import { isLockError, Locker } from 'nestjs-locked/core';
import { monotonicMs } from './support/monotonic.js';
import { backendFromUrl } from '../test/support/clients/backend-from-url.js';

export interface PermitOptions {
  readonly url: string;
  readonly permits: number;
  readonly leaseMs: number;
  readonly workers: number;
  readonly workMs: number;
}

/** An event that a permit holder reports to the parent process. `at` is in monotonic ms. */
export interface PermitEvent {
  readonly type: 'enter' | 'hold' | 'exit';
  readonly id: number;
  readonly at: number;
  /** The remaining time of the holder's lease. */
  readonly remainingMs: number;
}

const REPORT_INTERVAL_MS = 20;

/** Runs workers that acquire a permit in a loop, until the parent kills the process. */
export async function usePermits({ url, permits, leaseMs, workers, workMs }: PermitOptions): Promise<never> {
  const locks = new Locker(await backendFromUrl(url), { wait: '1m', lease: leaseMs });
  let nextId = 0;
  const work = async (): Promise<never> => {
    for (;;) {
      const using = locks.using('partner', { permits }, async (lease) => {
        const id = nextId++;
        const report = (type: PermitEvent['type']): void => {
          process.send?.({ type, id, at: monotonicMs(), remainingMs: lease.remainingMs } satisfies PermitEvent);
        };
        report('enter');
        const timer = setInterval(report, REPORT_INTERVAL_MS, 'hold');
        await pause(workMs, undefined, { signal: lease.signal }).catch(() => undefined);
        clearInterval(timer);
        report('exit');
      });
      await using.catch((error: unknown) => {
        // Lock errors are expected: a process that was paused for longer than its lease has lost its permits.
        if (!isLockError(error)) throw error;
      });
    }
  };
  return await Promise.race(Array.from({ length: workers }, work));
}
