import type { Redis } from 'ioredis';
import { inChild } from '../support/child.js';
import { onlyInScripts } from './commands.work.js';

/**
 * Returns the commands that an adapter only calls from Lua scripts. `INFO commandstats` counts them together with the
 * commands that clients send, so they must be excluded.
 */
export function scriptCommandsOf(module: string, url: string): Promise<string[]> {
  return inChild('redis/commands.work', onlyInScripts, { module, url });
}

/** Counts the commands that clients have sent to the server, except for the benchmark's own INFO. */
export async function commandsSent(client: Redis, inScripts: readonly string[]): Promise<number> {
  const statistics = (await client.info('commandstats')).matchAll(/^cmdstat_([^:]+):calls=(\d+)/gm);
  let sent = 0;
  for (const [, name = '', calls] of statistics) {
    if (name !== 'info' && !inScripts.includes(name)) sent += Number(calls);
  }
  return sent;
}
