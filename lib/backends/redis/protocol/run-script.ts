import type { ScriptClient } from '../client/redis.client.js';
import type { Script } from './withheld-grants.js';

/**
 * The result of one operation: `1` (success), `0` (not applied) or `-` (error), optionally followed by a space and
 * details.
 */
export type Reply = string;

/** One run of the lock script. It has callbacks because every promise is expensive under AsyncLocalStorage. */
export interface ScriptCall {
  readonly client: ScriptClient;
  readonly keys: readonly string[];
  /**
   * One line each for the wake-up channel, the gap, and the name and four arguments of every operation. It is a single
   * argument because encoding many small arguments costs the driver more than splitting lines costs the server.
   */
  readonly input: string;
  /**
   * Receives a {@link Reply} for each operation, and must not throw. The elements are not validated and may have been
   * corrupted in transit.
   */
  readonly onReplies: (replies: readonly unknown[]) => void;
  /** Must not throw. */
  readonly onError: (error: unknown) => void;
  /** Called if the server lacks the script. It throws if the batch must not be sent again. */
  readonly chooseNextScript: () => Script;
}

/** After this many misses, a call sends the source in any case. Each other node of a cluster can cause one. */
const MAX_MISSES = 8;

/**
 * Runs scripts by their hash, and falls back to EVAL if the script is not cached, as after a restart, a failover or SCRIPT
 * FLUSH.
 *
 * All calls in flight then miss the script together, and its source has 30 KB. A connection runs its commands in order, so
 * only the first of them sends the source. The others repeat their hash behind it.
 */
export class ScriptRunner {
  #sentSources = 0;

  run(call: ScriptCall, script: Script, earlierMisses = 0): void {
    const { client, keys, input } = call;
    const sentSources = this.#sentSources;

    const onError = (error: unknown): void => {
      if (String(error).includes('NOSCRIPT')) this.#resend(call, earlierMisses + 1, this.#sentSources > sentSources);
      else call.onError(error);
    };

    try {
      client.evalsha(script.sha, keys.length, ...keys, input).then((result) => forwardResult(call, result), onError);
    } catch (error) {
      // The batcher does not expect a callback while it is still sending.
      queueMicrotask(() => call.onError(error));
    }
  }

  /** @param mayBeLoaded whether another call has sent a source since this one was sent */
  #resend(call: ScriptCall, misses: number, mayBeLoaded: boolean): void {
    const { client, keys, input, onError } = call;

    try {
      const script = call.chooseNextScript();

      if (mayBeLoaded && misses < MAX_MISSES) {
        this.run(call, script, misses);
        return;
      }

      this.#sentSources++;
      client.eval(script.source, keys.length, ...keys, input).then((result) => forwardResult(call, result), onError);
    } catch (error) {
      onError(error);
    }
  }
}

function forwardResult(call: ScriptCall, result: unknown): void {
  // A client that is inside a MULTI transaction gets the reply `QUEUED` instead of an array.
  if (Array.isArray(result)) call.onReplies(result);
  else call.onError(new Error(`Unexpected script reply: ${String(result)}`));
}
