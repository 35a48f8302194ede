import { setTimeout as pause } from 'node:timers/promises';
import { isLockError, Locker } from 'nestjs-locked/core';
import { monotonicMs } from './support/monotonic.js';
import { storeOf } from '../test/support/clients/store-of.js';

export interface PermitUsers {
  readonly url: string;
  readonly permits: number;
  readonly leaseMs: number;
  readonly workers: number;
  readonly workMs: number;
}

/** What somebody with a permit does, at that monotonic time. */
export interface Said {
  readonly what: 'enters' | 'holds' | 'leaves';
  readonly id: number;
  readonly at: number;
  /** What is left of its lease. */
  readonly leftMs: number;
}

const LOOK_EVERY_MS = 20;

/** Workers who want one of the permits again and again, until their process is ended from outside. */
export async function usePermits({ url, permits, leaseMs, workers, workMs }: PermitUsers): Promise<never> {
  const locks = new Locker(await storeOf(url), { wait: '1m', lease: leaseMs });
  let entered = 0;
  const work = async (): Promise<never> => {
    for (;;) {
      const using = locks.using('partner', { permits }, async (lease) => {
        const id = entered++;
        const say = (what: Said['what']): void => {
          process.send?.({ what, id, at: monotonicMs(), leftMs: lease.remainingMs } satisfies Said);
        };
        say('enters');
        const looking = setInterval(say, LOOK_EVERY_MS, 'holds');
        await pause(workMs, undefined, { signal: lease.signal }).catch(() => undefined);
        clearInterval(looking);
        say('leaves');
      });
      await using.catch((error: unknown) => {
        // Who was stopped for too long has lost its permit.
        if (!isLockError(error)) throw error;
      });
    }
  };
  return await Promise.race(Array.from({ length: workers }, work));
}
