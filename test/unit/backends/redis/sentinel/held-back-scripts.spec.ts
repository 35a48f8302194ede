import { EventEmitter } from 'node:events';
import { jest } from '@jest/globals';
import { ReadyClient, type SendGate } from '../../../../../lib/backends/redis/client/ready.client.js';
import type { RedisClient } from '../../../../../lib/backends/redis/client/redis.client.js';
import { createKeyNames } from '../../../../../lib/backends/redis/protocol/key-names.js';
import { LockOperations } from '../../../../../lib/backends/redis/protocol/lock.operations.js';

class FakeClient extends EventEmitter {
  readonly options = {};
  readonly evalsha = jest.fn<() => Promise<unknown>>().mockResolvedValue(['1']);
  readonly eval = jest.fn<() => Promise<unknown>>().mockResolvedValue(['1']);
  status = 'ready';

  become(status: string): void {
    this.status = status;
    this.emit(status);
  }
}

class ManualGate implements SendGate {
  readonly listeners = new Set<() => void>();
  #state: 'paused' | 'open' | 'closed' = 'paused';

  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  allows(): boolean {
    return this.#state === 'open';
  }

  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  become(state: 'open' | 'closed'): void {
    this.#state = state;
    for (const listener of this.listeners) listener();
  }
}

describe('a script during a failover', () => {
  let client: FakeClient;
  let gate: ManualGate;
  let operations: LockOperations;

  beforeEach(() => {
    jest.useFakeTimers();
    client = new FakeClient();
    gate = new ManualGate();
    const scripts = new ReadyClient(client as unknown as RedisClient, () => undefined, 2_000, gate);
    operations = new LockOperations(() => scripts, { isCluster: false, gapMs: 0, wakeAddress: () => '' });
  });

  afterEach(() => jest.useRealTimers());

  /** Resolves with the message of the cause if the operation fails. */
  const leave = (): Promise<unknown> =>
    operations
      .leave(createKeyNames('k', 'k', { isCluster: false }), 'owner')
      .catch((error: unknown) => (error as { cause: Error }).cause.message);

  it('waits through any number of reconnects, and is sent when the gate opens', async () => {
    const result = leave();
    await jest.advanceTimersByTimeAsync(1_000);
    for (const status of ['close', 'ready', 'close', 'end', 'ready', 'close', 'ready']) client.become(status);
    await jest.advanceTimersByTimeAsync(100);
    expect(client.evalsha).not.toHaveBeenCalled();
    gate.become('open');
    expect(await result).toBe(true);
    expect(gate.listeners.size).toBe(0);
  });

  it('has one timeout for the pause and the reconnect, and is never sent after it', async () => {
    const result = leave();
    await jest.advanceTimersByTimeAsync(1_400);
    client.become('close');
    gate.become('open');
    await jest.advanceTimersByTimeAsync(100);
    client.become('ready');
    expect(await result).toBe('Connection is closed.');
    expect(client.evalsha).not.toHaveBeenCalled();
  });

  it('fails at once and is not sent if the backend closes', async () => {
    const result = leave();
    await jest.advanceTimersByTimeAsync(100);
    gate.become('closed');
    expect(await result).toBe('Connection is closed.');
    expect(client.evalsha).not.toHaveBeenCalled();
  });

  it('is not loaded into the new master after its timeout', async () => {
    gate.become('open');
    client.evalsha.mockReturnValue(
      new Promise((_resolve, reject) => setTimeout(() => reject(new Error('NOSCRIPT No matching script.')), 2_500)),
    );
    const result = leave();
    await jest.advanceTimersByTimeAsync(3_000);
    expect(await result).toBe('No reply within 1800 ms');
    expect(client.eval).not.toHaveBeenCalled();
  });
});
