import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { memory, MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { type Hold, isBusy, type LockBackend } from '../../../lib/core/contract/backend.js';
import { LockOptionsError } from '../../../lib/core/contract/errors.js';
import { Locker } from '../../../lib/core/locker.js';
import { FakeClock } from '../../../lib/testing/index.js';

const signal = new AbortController().signal;

async function acquireHold(backend: LockBackend, key: string, turns = 1, leaseMs = 1_000): Promise<Hold> {
  const result = await backend.acquire({
    key,
    owner: randomUUID(),
    leaseMs,
    turns,
    mode: 'exclusive',
    mayWait: false,
    signal,
  });
  if (isBusy(result)) throw new Error('busy');
  return result;
}

describe('memory()', () => {
  const environment = process.env['NODE_ENV'];
  afterEach(() => {
    process.env['NODE_ENV'] = environment;
  });

  it('throws in production unless `singleProcess` is set', () => {
    process.env['NODE_ENV'] = 'production';
    expect(() => memory()).toThrow(LockOptionsError);
    expect(() => memory({ singleProcess: false })).toThrow('Option `backend`');
    expect(memory({ singleProcess: true }).name).toBe('memory');
  });

  it('measures leases with the given clock', async () => {
    const clock = new FakeClock();
    const backend = memory({ clock });
    const hold = await acquireHold(backend, 'k');
    expect(hold.deadline).toBe(990);
    await clock.advance(999);
    await expect(acquireHold(backend, 'k')).rejects.toThrow('busy');
    await clock.advance(1);
    const next = await acquireHold(backend, 'k');
    await clock.advance(500);
    expect(await next.renew?.(2_000)).toBe(1_000 + 500 + 2_000 - 20);
  });

  it('expires leases by monotonic time only', async () => {
    const clock = new FakeClock();
    const backend = memory({ clock });
    await acquireHold(backend, 'k');
    clock.jumpWall(3_600_000);
    await expect(acquireHold(backend, 'k')).rejects.toThrow('busy');
  });

  it('derives tokens from the wall clock, so that they increase across restarts', async () => {
    const clock = new FakeClock(Date.UTC(2030, 0, 1));
    const { first } = await acquireHold(memory({ clock }), 'k');
    expect(first).toBe(BigInt(Date.UTC(2030, 0, 1)) * 1000n);
    await clock.advance(1);
    expect((await acquireHold(memory({ clock }), 'k')).first).toBe(first + 1000n);
  });

  it('issues increasing tokens after the wall clock is set back by years, even for a key that it has removed', async () => {
    const clock = new FakeClock();
    const backend = memory({ clock });
    const before = await acquireHold(backend, 'k', 8);
    await before.release({ used: 3 });
    clock.jumpWall(-100_000_000_000);
    const after = await acquireHold(backend, 'k');
    expect(after.first).toBe(before.first + 3n);
  });

  it('removes expired keys that are never requested again', async () => {
    const clock = new FakeClock();
    const backend = new MemoryBackend(clock);
    for (let i = 0; i < 10_000; i++) {
      await acquireHold(backend, `k${String(i)}`);
      clock.block(10);
    }
    expect(backend.size).toBeLessThanOrEqual(1_024);
    const held = await acquireHold(backend, 'k9999x', 1, 60_000);
    expect(await held.release({ used: 1 })).toBe(true);
  });

  it('removes an expired key when its holder releases it', async () => {
    const clock = new FakeClock();
    const backend = new MemoryBackend(clock);
    const hold = await acquireHold(backend, 'k');
    clock.block(1_000);
    expect(await hold.release({ used: 1 })).toBe(false);
    expect(backend.size).toBe(0);
  });

  it('keeps held keys when it removes expired ones', async () => {
    const clock = new FakeClock();
    const backend = new MemoryBackend(clock);
    const held = await Promise.all(
      Array.from({ length: 3_000 }, (_, i) => acquireHold(backend, `h${String(i)}`, 1, 60_000)),
    );
    expect(backend.size).toBe(3_000);
    expect(await Promise.all(held.map((hold) => hold.release({ used: 1 })))).not.toContain(false);
    expect(backend.size).toBe(0);
  });
});

describe('a key whose shared hold has ended while a writer still waits', () => {
  it.each([
    ['has expired during a blocked event loop', false],
    ['was kept for a while after its release', true],
  ])('goes to the writer and then to a new permit, without a timer, if the hold %s', async (_, isReleased) => {
    const clock = new FakeClock();
    const backend = new MemoryBackend(clock);
    const locker = new Locker(backend, { clock });
    const request = { key: 'k', owner: 'reader', leaseMs: 2_000, turns: 1, mayWait: false, signal };
    const hold = (await backend.acquire({ ...request, mode: 'shared' })) as Hold;
    const order: string[] = [];
    const writer = locker.using('k', () => order.push('writer'));
    await setImmediate();

    if (isReleased) await hold.release({ used: 1, keepMs: 100 });
    clock.block(isReleased ? 100 : 2_500);

    // An endless loop of microtasks would hang Jest, so the backend stops replying after a few wake-ups.
    const freed = backend.freed.bind(backend);
    let remainingWaits = 10;
    jest
      .spyOn(backend, 'freed')
      .mockImplementation((...args) => (remainingWaits-- > 0 ? freed(...args) : new Promise(() => undefined)));
    const permit = locker.using('k', { permits: 3 }, () => order.push('permit'));
    await setImmediate();

    expect(order).toEqual(['writer', 'permit']);
    await Promise.all([writer, permit]);
    await locker.close();
    expect(backend.size).toBe(0);
  });
});
