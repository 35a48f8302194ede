import { type Hold, type LockBackend, Locker } from '../../../lib/core/index.js';
import { failure } from '../../support/core/fixture.js';

/** A backend whose first `lateGrants` grants arrive with only a tenth of the lease left. */
class SlowBackend implements LockBackend {
  readonly name = 'late';
  readonly waits = false;
  readonly maxTurns = 1;
  readonly owners: string[] = [];
  readonly released: string[] = [];
  readonly abandoned: string[] = [];

  constructor(
    private readonly canRelease: boolean,
    private readonly lateGrants = 1,
  ) {}

  acquire({ owner, leaseMs }: { owner: string; leaseMs: number }): Promise<Hold> {
    this.owners.push(owner);
    const isLate = this.owners.length <= this.lateGrants;
    return Promise.resolve({
      first: BigInt(this.owners.length),
      count: 1,
      deadline: performance.now() + (isLate ? leaseMs / 10 : leaseMs),
      release: () => {
        this.released.push(owner);
        return isLate && !this.canRelease ? Promise.reject(new Error('connection lost')) : Promise.resolve(true);
      },
    });
  }

  abandon(_key: string, owner: string): Promise<void> {
    this.abandoned.push(owner);
    return Promise.resolve();
  }

  ping(): Promise<void> {
    return Promise.resolve();
  }
}

describe('a grant with too little of its lease left', () => {
  it('is released, and the retry uses a new owner so that an in-flight release cannot affect it', async () => {
    const backend = new SlowBackend(true);
    const locker = new Locker(backend);
    const lease = await locker.acquire('order', { lease: '10s' });
    expect(backend.owners).toHaveLength(2);
    expect(backend.released).toEqual([backend.owners[0]]);
    expect(backend.owners[1]).not.toBe(backend.owners[0]);
    await lease.release();
    await locker.close();
  });

  it('is retried once even with `wait: 0`, because the first request may have waited for a connection', async () => {
    const backend = new SlowBackend(true);
    const locker = new Locker(backend);
    const lease = await locker.acquire('order', { lease: '10s', wait: 0 });
    expect(backend.released).toEqual([backend.owners[0]]);
    await lease.release();
    await locker.close();
  });

  it('fails with advice if the retry is late too, and leaves nothing held', async () => {
    const backend = new SlowBackend(true, 2);
    const locker = new Locker(backend);
    const error = await failure(locker.acquire('order', { lease: '10s', wait: 0 }));
    expect(error).toMatchObject({ code: 'LOCK_BACKEND', outcome: 'not-applied', key: 'order', backend: 'late' });
    expect(error).toMatchObject({ message: expect.stringContaining('Increase `lease`') });
    expect(backend.released).toEqual(backend.owners);
    expect(backend.owners).toHaveLength(2);
    await locker.close();
  });

  it('is abandoned in the background if its release fails', async () => {
    const backend = new SlowBackend(false);
    const locker = new Locker(backend);
    await locker.acquire('order', { lease: '10s', wait: 0 }).catch(() => undefined);
    await locker.close();
    expect(backend.abandoned).toContain(backend.owners[0]);
  });
});
