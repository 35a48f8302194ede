import type { Redis } from 'ioredis';
import { runInChild } from '../../support/child.js';
import { recordScriptCommands } from './command-count.work.js';

/**
 * Returns the commands that an adapter only calls from Lua scripts. `INFO commandstats` counts them together with the
 * commands that clients send, so they must be excluded.
 */
export function listScriptCommands(module: string, url: string): Promise<string[]> {
  return runInChild('redis/support/command-count.work', recordScriptCommands, { module, url });
}

/** Counts the commands that clients have sent to the server, except for the benchmark's own INFO. */
export async function countCommands(client: Redis, scriptCommands: readonly string[]): Promise<number> {
  const statistics = (await client.info('commandstats')).matchAll(/^cmdstat_([^:]+):calls=(\d+)/gm);
  let sent = 0;
  for (const [, name = '', calls] of statistics) {
    if (name !== 'info' && !scriptCommands.includes(name)) sent += Number(calls);
  }
  return sent;
}
