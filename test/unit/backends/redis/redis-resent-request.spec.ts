import { createKeyNames } from '../../../../lib/backends/redis/protocol/key-names.js';
import { LockOperations } from '../../../../lib/backends/redis/protocol/lock.operations.js';

// The client imitates ioredis, which sends an unanswered command again after it has reconnected.
it.each([
  [0, 'not-applied'],
  [1, 'unknown'],
])('an error reply after %i disconnects has the outcome %s', async (disconnects, outcome) => {
  let disconnectCount = 5;
  const reply = (): Promise<never> => {
    disconnectCount += disconnects;
    return Promise.reject(new Error('LOADING Redis is loading the dataset in memory'));
  };
  const operations = new LockOperations(() => ({ evalsha: reply, eval: reply }), {
    isCluster: false,
    gapMs: 0,
    timeoutMs: 2_000,
    wakeAddress: () => '',
    disconnectCount: () => disconnectCount,
  });
  const acquiring = operations.acquire(createKeyNames('a', 'lock:a'), { owner: 'ann', leaseMs: 1_000, turns: 1 }, 0);
  await expect(acquiring).rejects.toMatchObject({ outcome, transient: true });
});
