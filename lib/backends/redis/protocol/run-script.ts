import { createHash } from 'node:crypto';
import type { ScriptClient } from '../client/redis.client.js';
import { SOURCE } from '../lua/lock.script.js';

/**
 * The result of one operation: `1` (success), `0` (not applied) or `-` (error), optionally followed by a space and
 * details.
 */
export type Reply = string;

const SHA = createHash('sha1').update(SOURCE).digest('hex');

/**
 * Runs a batch of operations. Falls back to EVAL if the script is not cached, as after a restart, a failover or SCRIPT
 * FLUSH.
 *
 * @param input one line each for the wake-up channel, the gap, and the name and four arguments of every operation. It
 * is a single argument because encoding many small arguments costs the driver more than splitting lines costs the
 * server.
 * @returns a {@link Reply} for each operation. The elements are not validated and may have been corrupted in transit.
 */
export async function runScript(
  client: ScriptClient,
  keys: readonly string[],
  input: string,
): Promise<readonly unknown[]> {
  try {
    return requireArray(await client.evalsha(SHA, keys.length, ...keys, input));
  } catch (error) {
    if (!String(error).includes('NOSCRIPT')) throw error;
    return requireArray(await client.eval(SOURCE, keys.length, ...keys, input));
  }
}

/** A client that is inside a MULTI transaction gets the reply `QUEUED` instead of an array. */
function requireArray(replies: unknown): readonly unknown[] {
  if (Array.isArray(replies)) return replies;
  throw new Error(`Unexpected script reply: ${String(replies)}`);
}
