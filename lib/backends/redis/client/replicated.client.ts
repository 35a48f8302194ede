import { TIMEOUT_SHARES } from '../../../core/contract/timeout-shares.js';
import type { RedisClient, ScriptClient } from './redis.client.js';

/**
 * Sends WAIT after every script, and returns the script's reply only if enough replicas acknowledge the write.
 *
 * WAIT blocks its connection, so the client must be dedicated to this class. WAIT also covers only the writes of its
 * own connection, so its result is ignored if the client has reconnected since the script was sent.
 */
export class ReplicatedClient implements ScriptClient {
  #disconnectCount = 0;

  constructor(
    private readonly client: RedisClient,
    private readonly replicas: number,
    private readonly operationTimeoutMs: number,
  ) {
    client.on('close', () => {
      this.#disconnectCount++;
    });
  }

  evalsha(...args: Parameters<ScriptClient['evalsha']>): Promise<unknown> {
    return this.#runAndWait(() => this.client.evalsha(...args));
  }

  eval(...args: Parameters<ScriptClient['eval']>): Promise<unknown> {
    return this.#runAndWait(() => this.client.eval(...args));
  }

  async #runAndWait(run: () => Promise<unknown>): Promise<unknown> {
    const disconnectsBefore = this.#disconnectCount;
    const timeoutMs = Math.ceil(TIMEOUT_SHARES.redisReplication * this.operationTimeoutMs);
    // Both commands are written in the same tick, so no other command comes between them.
    const [scriptResult, waitResult] = await Promise.allSettled([
      run(),
      this.client.call('wait', this.replicas, timeoutMs),
    ]);
    if (scriptResult.status === 'rejected') throw scriptResult.reason;
    if (waitResult.status === 'rejected') throw waitResult.reason;
    const acknowledged = disconnectsBefore === this.#disconnectCount ? Number(waitResult.value) : 0;
    if (acknowledged >= this.replicas) return scriptResult.value;
    throw new Error(
      `Write not replicated: ${String(acknowledged)} of ${String(this.replicas)} replicas acknowledged it`,
    );
  }
}
