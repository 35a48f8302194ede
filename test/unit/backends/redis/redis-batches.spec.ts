import { jest } from '@jest/globals';
import { createKeyNames } from '../../../../lib/backends/redis/protocol/key-names.js';
import { LockOperations } from '../../../../lib/backends/redis/protocol/lock.operations.js';
import type { ScriptClient } from '../../../../lib/backends/redis/client/redis.client.js';

/** A fake Redis server that replies only when the test calls `reply()`. */
class ManualServer implements ScriptClient {
  /** The operation names in each batch received. */
  readonly batches: string[][] = [];
  readonly #pendingReplies: ((reply: unknown) => void)[] = [];

  evalsha(_sha: string, _keyCount: number, ...rest: (string | number)[]): Promise<unknown> {
    const [, , ...lines] = String(rest.at(-1)).split('\n');
    const names = lines.filter((_line, i) => i % 5 === 0).slice(0, -1);
    this.batches.push(names);
    return new Promise((resolve) => this.#pendingReplies.push((reply = names.map(() => '1')) => resolve(reply)));
  }

  eval(): Promise<unknown> {
    return Promise.reject(new Error('Unexpected EVAL: the script is already cached'));
  }

  get hasPendingBatch(): boolean {
    return this.#pendingReplies.length > 0;
  }

  /** Replies to the oldest batch. Resolves after the callers have processed the reply. */
  async reply(results?: unknown): Promise<void> {
    this.#pendingReplies.shift()?.(results);
    await nextIteration();
  }
}

const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe('batching of concurrent operations on one Redis server', () => {
  let server: ManualServer;
  let operations: LockOperations;
  const names = createKeyNames('k', 'k', { isCluster: false });

  beforeEach(() => {
    server = new ManualServer();
    operations = new LockOperations(() => server, { isCluster: false, gapMs: 0, wakeAddress: () => '' });
  });

  afterEach(() => jest.useRealTimers());

  const release = (): Promise<boolean> => operations.release(names, '1.1.o', { used: 1 });
  const batchSizes = (): number[] => server.batches.map(({ length }) => length);

  it('names the key of a failed renewal, but captures no stack trace for it', async () => {
    const { stackTraceLimit } = Error;
    const failure = operations.renew(names, '1.1.o', 1_000).catch((error: unknown) => error);
    await nextIteration();
    await server.reply(['- OOM no memory']);

    expect(await failure).toMatchObject({ key: 'k', stack: expect.not.stringMatching(/\n\s+at /) as unknown });
    expect(Error.stackTraceLimit).toBe(stackTraceLimit);
  });

  it.each([[[]], [[null]], [[7]]])('rejects the call if its reply is corrupted: %j', async (corrupted) => {
    const released = release();
    await nextIteration();
    // oxlint-disable-next-line jest/valid-expect -- awaited below
    const rejection = expect(released).rejects.toThrow('The reply from Redis was corrupted in transit.');
    await server.reply(corrupted);
    await rejection;
  });

  it('sends to an idle server in the same event loop iteration, and to a busy server in the next', async () => {
    const nextTick = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));
    const released = [release(), release()];
    await nextTick();
    expect(batchSizes()).toEqual([2]);
    for (let i = 0; i < 3; i++) {
      released.push(release());
      await nextTick();
    }
    await nextIteration();
    expect(batchSizes()).toEqual([2, 3]);
    while (server.hasPendingBatch) await server.reply();
    await Promise.all(released);
  });

  it('limits the batches in flight, sends another after each reply, and completes all operations', async () => {
    const released = Promise.all(Array.from({ length: 1_000 }, release));
    await nextIteration();
    expect(batchSizes()).toEqual(Array.from({ length: 16 }, () => 32));
    await server.reply();
    expect(batchSizes()).toHaveLength(17);
    while (server.hasPendingBatch) await server.reply();
    expect(await released).toEqual(Array.from({ length: 1_000 }, () => true));
  });

  it('sends a renewal ahead of queued operations, and measures its lease from the time it is sent', async () => {
    const released = Promise.all(Array.from({ length: 1_000 }, release));
    const requestedAt = performance.now();
    const renewed = operations.renew(names, '1.1.o', 10_000);
    await nextIteration();
    const unblockedAt = performance.now();
    await server.reply();
    expect(server.batches.at(-1)?.slice(0, 2)).toEqual(['renew', 'release']);
    while (server.hasPendingBatch) await server.reply();
    const sentAt = await renewed;
    await released;
    expect(sentAt).toBeGreaterThanOrEqual(unblockedAt);
    expect(unblockedAt).toBeGreaterThan(requestedAt);
  });

  it('fails queued operations without sending them when the server does not reply', async () => {
    jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] });
    const results = Array.from({ length: 1_000 }, () => release().catch((error: unknown) => error));
    await nextIteration();
    jest.advanceTimersByTime(1_801);
    for (const error of await Promise.all(results)) {
      expect(error).toMatchObject({ code: 'LOCK_BACKEND', transient: true, outcome: 'unknown' });
    }
    expect(batchSizes()).toHaveLength(16);
    const next = release();
    await nextIteration();
    expect(batchSizes()).toHaveLength(17);
    while (server.hasPendingBatch) await server.reply();
    expect(await next).toBe(true);
  });

  it('fails queued operations after a connection error, but sends them after an error reply', async () => {
    const results = Array.from({ length: 1_000 }, () => release().catch((error: unknown) => error));
    await nextIteration();
    await server.reply(Promise.reject(new Error('OOM command not allowed')));
    expect(batchSizes()).toHaveLength(17);
    await server.reply(Promise.reject(new Error('Connection is closed.')));
    const failed = await Promise.all([results[0], results[32], results.at(-1)]);
    expect(failed).toMatchObject([{ outcome: 'not-applied' }, { outcome: 'unknown' }, { outcome: 'unknown' }]);
    while (server.hasPendingBatch) await server.reply();
    expect(batchSizes()).toHaveLength(17);
  });

  it('sends an operation that starts right after a late reply', async () => {
    jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] });
    const twice = release().then(release);
    await nextIteration();
    jest.advanceTimersByTime(1_800);
    await server.reply();
    await nextIteration();
    while (server.hasPendingBatch) await server.reply();
    expect(await twice).toBe(true);
  });

  it('accepts a reply that arrived while the event loop was blocked', async () => {
    jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] });
    const released = release();
    await nextIteration();
    // The timeout fires before the reply is read.
    jest.advanceTimersByTime(1_800);
    await server.reply();
    expect(await released).toBe(true);
  });
});
