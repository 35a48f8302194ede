import { createHash } from 'node:crypto';
import type { ScriptClient } from '../client/redis.client.js';
import { SOURCE } from '../lua/lock.script.js';

/** Of one operation: `1` done, `0` not, `-` the server refused a command; then a space and what there is to say. */
export type Reply = string;

const SHA = createHash('sha1').update(SOURCE).digest('hex');

/**
 * Runs a batch; the server may have forgotten the script: after a restart, a failover, SCRIPT FLUSH.
 *
 * @returns a {@link Reply} for each operation, or anything where it was spoilt on its way
 * @param text a line each for the channel, the gap, and the name and four arguments of each operation. It is one argument, because
 *   many small ones cost the driver more time than lines cost the server
 */
export async function runScript(
  client: ScriptClient,
  keys: readonly string[],
  text: string,
): Promise<readonly unknown[]> {
  try {
    return checked(await client.evalsha(SHA, keys.length, ...keys, text));
  } catch (error) {
    if (!String(error).includes('NOSCRIPT')) throw error;
    return checked(await client.eval(SOURCE, keys.length, ...keys, text));
  }
}

/** A client in the middle of a transaction answers that the script is queued. */
function checked(replies: unknown): readonly unknown[] {
  if (Array.isArray(replies)) return replies;
  throw new Error(`not the server's answer to a script: ${String(replies)}`);
}
