import { setTimeout as pause } from 'node:timers/promises';
import { monitorRedis } from '../../../test/support/clients/monitor-redis.js';
import { acquireOrThrow, loadAdapter } from '../../support/adapter.js';

/** Time for the waiter to start waiting, and later for MONITOR to deliver all commands. */
const SETTLE_MS = 100;

/** Records one handoff with MONITOR, and returns the commands that only the adapter's Lua scripts called. */
export async function recordScriptCommands({ module, url }: { module: string; url: string }): Promise<string[]> {
  const adapter = await loadAdapter(module);
  const byScripts = new Set<string>();
  const byClients = new Set<string>();
  const stop = await monitorRedis(url, (name, _args, source) => {
    (source === 'lua' ? byScripts : byClients).add(name.toLowerCase());
  });
  const settings = { url, leaseMs: 10_000, waitMs: 5_000, retryMs: 10 };
  const holder = await adapter.open(settings);
  const waiter = await adapter.open(settings);
  const release = await acquireOrThrow(holder, 'probe');
  const granted = waiter.acquire('probe');
  await pause(SETTLE_MS);
  await release();
  // A baseline that cannot wait has no lock to release.
  await (
    await granted
  )?.();
  await pause(SETTLE_MS);
  stop();
  await Promise.all([holder.close(), waiter.close()]);
  return [...byScripts].filter((name) => !byClients.has(name));
}
