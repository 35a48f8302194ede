import { setImmediate } from 'node:timers/promises';
import { CoalescingRunner } from '../../../../lib/backends/zookeeper/session/coalescing-runner.js';
import { ConnectionWaiters } from '../../../../lib/backends/zookeeper/session/connection-waiters.js';

describe('CoalescingRunner', () => {
  const pendingRuns: { resolve: () => void; reject: (error: Error) => void }[] = [];
  const runner = new CoalescingRunner(
    () => new Promise<void>((resolve, reject) => pendingRuns.push({ resolve, reject })),
  );

  it('serves all calls made during a run with one further run, even if the first run fails', async () => {
    const first = runner.start();
    await setImmediate();
    const [second, third] = [runner.start(), runner.start()];
    expect(pendingRuns).toHaveLength(1);
    pendingRuns[0]?.reject(new Error('first'));
    await expect(first).rejects.toThrow('first');
    await setImmediate();
    expect(pendingRuns).toHaveLength(2);
    pendingRuns[1]?.resolve();
    await Promise.all([second, third]);
    expect(pendingRuns).toHaveLength(2);
  });
});

describe('ConnectionWaiters', () => {
  it('rejects waiters that have a timeout, and keeps those that have none', async () => {
    const waiters = new ConnectionWaiters<string>();
    const untimed = waiters.wait(Infinity, () => new Error('too late'));
    const timed = waiters.wait(10_000, () => new Error('too late'));
    waiters.rejectTimedWaiters(new Error('refused'));
    await expect(timed).rejects.toThrow('refused');
    expect(waiters.size).toBe(1);
    waiters.resolve('connected');
    expect(await untimed).toBe('connected');
    await expect(waiters.wait(1, () => new Error('too late'))).rejects.toThrow('too late');
    expect(waiters.size).toBe(0);
  });
});
