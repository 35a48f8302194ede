import { jest } from '@jest/globals';
import { createKeyNames } from '../../../../lib/backends/redis/protocol/key-names.js';
import { LockOperations } from '../../../../lib/backends/redis/protocol/lock.operations.js';
import type { ScriptClient } from '../../../../lib/backends/redis/client/redis.client.js';

/** A server that answers when it is told to. */
class SlowServer implements ScriptClient {
  /** Names of the operations that it was sent, batch by batch. */
  readonly batches: string[][] = [];
  readonly #answers: ((reply: unknown) => void)[] = [];

  evalsha(_sha: string, _keyCount: number, ...rest: (string | number)[]): Promise<unknown> {
    const [, , ...lines] = String(rest.at(-1)).split('\n');
    const names = lines.filter((_line, i) => i % 5 === 0).slice(0, -1);
    this.batches.push(names);
    return new Promise((resolve) => this.#answers.push((reply = names.map(() => '1')) => resolve(reply)));
  }

  eval(): Promise<unknown> {
    return Promise.reject(new Error('the script is known'));
  }

  get isAsked(): boolean {
    return this.#answers.length > 0;
  }

  /** Answers the oldest batch; what its callers do then has been done when this settles. */
  async answer(reply?: unknown): Promise<void> {
    this.#answers.shift()?.(reply);
    await turn();
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe('many operations at once on one Redis', () => {
  let server: SlowServer;
  let operations: LockOperations;
  const names = createKeyNames('k', 'k', { isCluster: false });

  beforeEach(() => {
    server = new SlowServer();
    operations = new LockOperations(() => server, { isCluster: false, gapMs: 0, wakeAddress: () => '' });
  });

  afterEach(() => jest.useRealTimers());

  const release = (): Promise<boolean> => operations.release(names, '1.1.o', { used: 1 });
  const sizes = (): number[] => server.batches.map(({ length }) => length);

  it.each([[[]], [[null]], [[7]]])('an answer that was spoilt on its way ends its call: %j', async (spoilt) => {
    const released = release();
    await turn();
    // oxlint-disable-next-line jest/valid-expect -- awaited below
    const refusal = expect(released).rejects.toThrow('What Redis answered was spoilt on its way.');
    await server.answer(spoilt);
    await refusal;
  });

  it('an idle server gets its work before the event loop turns, and a busy one after that', async () => {
    const tick = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));
    const released = [release(), release()];
    await tick();
    expect(sizes()).toEqual([2]);
    for (let i = 0; i < 3; i++) {
      released.push(release());
      await tick();
    }
    await turn();
    expect(sizes()).toEqual([2, 3]);
    while (server.isAsked) await server.answer();
    await Promise.all(released);
  });

  it('few batches are under way; the next ones go when an answer has come, and all are done', async () => {
    const released = Promise.all(Array.from({ length: 1_000 }, release));
    await turn();
    expect(sizes()).toEqual(Array.from({ length: 16 }, () => 32));
    await server.answer();
    expect(sizes()).toHaveLength(17);
    while (server.isAsked) await server.answer();
    expect(await released).toEqual(Array.from({ length: 1_000 }, () => true));
  });

  it('a renewal overtakes what is not written yet, and its time begins when it is written', async () => {
    const released = Promise.all(Array.from({ length: 1_000 }, release));
    const asked = performance.now();
    const renewed = operations.renew(names, '1.1.o', 10_000);
    await turn();
    const written = performance.now();
    await server.answer();
    expect(server.batches.at(-1)?.slice(0, 2)).toEqual(['renew', 'release']);
    while (server.isAsked) await server.answer();
    const sent = await renewed;
    await released;
    expect(sent).toBeGreaterThanOrEqual(written);
    expect(written).toBeGreaterThan(asked);
  });

  it('where the server is silent, what waits behind it fails as well, and is never written', async () => {
    jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] });
    const ends = Array.from({ length: 1_000 }, () => release().catch((error: unknown) => error));
    await turn();
    jest.advanceTimersByTime(1_801);
    for (const error of await Promise.all(ends)) {
      expect(error).toMatchObject({ code: 'LOCK_BACKEND', transient: true, outcome: 'unknown' });
    }
    expect(sizes()).toHaveLength(16);
    const next = release();
    await turn();
    expect(sizes()).toHaveLength(17);
    while (server.isAsked) await server.answer();
    expect(await next).toBe(true);
  });

  it('where the server cannot be reached, what waits fails as well; where it refuses, the rest is sent', async () => {
    const ends = Array.from({ length: 1_000 }, () => release().catch((error: unknown) => error));
    await turn();
    await server.answer(Promise.reject(new Error('OOM command not allowed')));
    expect(sizes()).toHaveLength(17);
    await server.answer(Promise.reject(new Error('Connection is closed.')));
    const failed = await Promise.all([ends[0], ends[32], ends.at(-1)]);
    expect(failed).toMatchObject([{ outcome: 'not-applied' }, { outcome: 'unknown' }, { outcome: 'unknown' }]);
    while (server.isAsked) await server.answer();
    expect(sizes()).toHaveLength(17);
  });

  it('what is asked for when a late answer has come is not forgotten', async () => {
    jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] });
    const twice = release().then(release);
    await turn();
    jest.advanceTimersByTime(1_800);
    await server.answer();
    await turn();
    while (server.isAsked) await server.answer();
    expect(await twice).toBe(true);
  });

  it('an answer that came while this process stood still counts', async () => {
    jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] });
    const released = release();
    await turn();
    // The timer is due, and only then is the answer read.
    jest.advanceTimersByTime(1_800);
    await server.answer();
    expect(await released).toBe(true);
  });
});
