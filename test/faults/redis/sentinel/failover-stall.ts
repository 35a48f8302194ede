import type { Period } from '../../../support/timing/period.js';
import type { RequiredStall } from '../../../support/timing/retry-on-stall.js';

/** How long a call waits for Redis. */
const GIVE_UP_MS = 1_500;
/** A failover holds calls back for about 1.2 s of that time. */
const SPARE_MS = 250;

/** Returns the stall that explains why these calls failed in a planned failover. */
export function getRequiredStall(failedCalls: readonly Period[]): RequiredStall {
  // A call can fail sooner if it shares the attempt of an earlier call.
  const during = failedCalls.map(({ from, until }) => ({ from: Math.min(from, until - GIVE_UP_MS), until }));
  return { delayMs: SPARE_MS, during, withinMs: GIVE_UP_MS };
}
