import { setTimeout as pause } from 'node:timers/promises';
import { monitorRedis } from '../../test/support/clients/monitor-redis.js';
import { acquireFor, contestantModule } from '../support/contestant.js';

/** Until the waiter waits, and until the monitor has told everything. */
const SETTLE_MS = 100;

/** Looks at one hand-off with MONITOR, for the commands that only scripts of the contestant call. */
export async function onlyInScripts({ module, url }: { module: string; url: string }): Promise<string[]> {
  const contestant = await contestantModule(module);
  const byScripts = new Set<string>();
  const byClients = new Set<string>();
  const stop = await monitorRedis(url, (name, _args, source) => {
    (source === 'lua' ? byScripts : byClients).add(name.toLowerCase());
  });
  const settings = { url, leaseMs: 10_000, waitMs: 5_000, retryMs: 10 };
  const holder = await contestant.open(settings);
  const waiter = await contestant.open(settings);
  const release = await acquireFor(holder, 'probe');
  const granted = waiter.acquire('probe');
  await pause(SETTLE_MS);
  await release();
  // A floor that cannot wait has given up.
  await (
    await granted
  )?.();
  await pause(SETTLE_MS);
  stop();
  await Promise.all([holder.close(), waiter.close()]);
  return [...byScripts].filter((name) => !byClients.has(name));
}
