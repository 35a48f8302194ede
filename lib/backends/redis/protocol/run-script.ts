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
 * FLUSH. It takes callbacks because every promise is expensive under AsyncLocalStorage. They must not throw.
 *
 * @param input one line each for the wake-up channel, the gap, and the name and four arguments of every operation. It
 * is a single argument because encoding many small arguments costs the driver more than splitting lines costs the
 * server.
 * @param onReplies receives a {@link Reply} for each operation. The elements are not validated and may have been
 * corrupted in transit.
 * @param getSource called if the server lacks the script. It throws if the batch must not be sent again.
 */
export function runScript(
  client: ScriptClient,
  keys: readonly string[],
  input: string,
  onReplies: (replies: readonly unknown[]) => void,
  onError: (error: unknown) => void,
  getSource: () => string,
): void {
  const onResult = (result: unknown): void => {
    // A client that is inside a MULTI transaction gets the reply `QUEUED` instead of an array.
    if (Array.isArray(result)) onReplies(result);
    else onError(new Error(`Unexpected script reply: ${String(result)}`));
  };

  const sendSource = async (): Promise<unknown> => await client.eval(getSource(), keys.length, ...keys, input);

  try {
    client.evalsha(SHA, keys.length, ...keys, input).then(onResult, (error: unknown) => {
      if (String(error).includes('NOSCRIPT')) sendSource().then(onResult, onError);
      else onError(error);
    });
  } catch (error) {
    // The batcher does not expect a callback while it is still sending.
    queueMicrotask(() => onError(error));
  }
}
