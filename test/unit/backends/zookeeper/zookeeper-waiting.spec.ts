import { setImmediate } from 'node:timers/promises';
import { CoalescingRunner } from '../../../../lib/backends/zookeeper/session/session.js';
import { ConnectionWaiters } from '../../../../lib/backends/zookeeper/session/connection-waiters.js';

describe('runs that follow one another', () => {
  const ends: { resolve: () => void; reject: (why: Error) => void }[] = [];
  const runs = new CoalescingRunner(() => new Promise<void>((resolve, reject) => ends.push({ resolve, reject })));

  it('who asks while one is under way gets the next, with all who ask meanwhile, also after one that failed', async () => {
    const first = runs.start();
    await setImmediate();
    const [second, third] = [runs.start(), runs.start()];
    expect(ends).toHaveLength(1);
    ends[0]?.reject(new Error('first'));
    await expect(first).rejects.toThrow('first');
    await setImmediate();
    expect(ends).toHaveLength(2);
    ends[1]?.resolve();
    await Promise.all([second, third]);
    expect(ends).toHaveLength(2);
  });
});

describe('a waiting room', () => {
  it('sends away who waits for so many ms, and keeps who waits for as long as it takes', async () => {
    const room = new ConnectionWaiters<string>();
    const patient = room.wait(Infinity, () => new Error('too late'));
    const impatient = room.wait(10_000, () => new Error('too late'));
    room.rejectTimedWaiters(new Error('refused'));
    await expect(impatient).rejects.toThrow('refused');
    expect(room.size).toBe(1);
    room.resolve('there');
    expect(await patient).toBe('there');
    await expect(room.wait(1, () => new Error('too late'))).rejects.toThrow('too late');
    expect(room.size).toBe(0);
  });
});
