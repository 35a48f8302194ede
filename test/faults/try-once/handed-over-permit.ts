import { setTimeout as sleep } from 'node:timers/promises';
import { Locker } from '../../../lib/core/index.js';
import { openBackend } from '../../support/processes/open-backend.mjs';

const PERMIT = { permits: 2 } as const;
/** Allows for a stall of 2 s. A call that waits for a holder never answers, because the holders do not end. */
const MAX_ANSWER_MS = 2_500;

/**
 * One Locker holds a permit. In another, a short call takes the second permit and hands it over to a long call, for
 * which that Locker has already asked the backend.
 *
 * @returns what `tryAcquire()` then answers in the second Locker, before and after the first has released its permit
 */
export async function tryAfterHandover(url: string): Promise<string[]> {
  // The default `handOver.time` would make the handover depend on the speed of the machine.
  const open = async () => new Locker(await openBackend(url), { handOver: { time: '1m' } });
  const [remote, local] = [await open(), await open()];
  const attempt = (): Promise<string> =>
    Promise.race([
      local.using('k', { ...PERMIT, wait: 0, onBusy: () => 'busy' }, () => 'granted'),
      sleep(MAX_ANSWER_MS, 'no answer', { ref: false }),
    ]);
  try {
    const remoteLease = await remote.acquire('k', PERMIT);
    const short = await local.acquire('k', PERMIT);
    const long = local.acquire('k', { ...PERMIT, wait: '30s' });
    // Answers once the backend has refused or queued the request for the long call.
    expect(await attempt()).toBe('busy');
    await short.release();
    expect((await long).token).toBe(short.token + 1n);

    const whileFull = await attempt();
    await remoteLease.release();
    return [whileFull, await attempt()];
  } finally {
    await Promise.all([remote.close({ drain: 0 }), local.close({ drain: 0 })]);
  }
}
