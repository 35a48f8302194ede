import { fencedTransaction } from '../../../../lib/backends/typeorm/index.js';
import { FencingFixture, createLocker, sell, readSold, createStock } from '../../../support/fencing/fencing.fixture.js';
import { Child } from '../../../support/processes/child.js';

const LEASE_MS = 2_000;

describe.each(['postgres', 'mariadb'] as const)('fenced transactions on %s when a process stops', (engine) => {
  let fixture: FencingFixture;
  let child: Child | undefined;

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
  }, 120_000);

  afterEach(() => child?.stop());
  afterAll(() => fixture.stop());

  it.each(['a query', 'the commit'])(
    'the server rolls back the transaction of a client that is paused before %s',
    async (nextStep) => {
      const dataSource = await fixture.open();
      const { id, key } = await createStock(dataSource);
      const args = [engine, fixture.url, key, `${LEASE_MS}ms`, nextStep];
      child = new Child('test/faults/fencing/typeorm/stopped-process.child.mjs', args);
      const { idleTimeoutMs, lastQueryAt } = (await child.receive()) as { idleTimeoutMs: number; lastQueryAt: number };
      child.kill('SIGSTOP');
      expect(idleTimeoutMs).toBe(LEASE_MS);
      const lease = await createLocker().acquire(key);
      await fencedTransaction(dataSource, lease, sell(id));
      // The next holder had to wait: the paused process kept the fence row locked for the length of its lease.
      expect(Date.now()).toBeGreaterThanOrEqual(lastQueryAt + LEASE_MS);
      child.send('resume');
      child.kill('SIGCONT');
      const cause = nextStep === 'a query' ? { hasCause: true } : {};
      expect(await child.receive()).toMatchObject({ code: 'LOCK_LOST', completed: false, ...cause });
      expect(await readSold(dataSource, id)).toBe(1);
    },
  );

  it('a killed server causes a transient LockBackendError', async () => {
    const dataSource = await fixture.open();
    const lease = await createLocker().acquire('gone');
    await fixture.server?.kill();
    const work = fencedTransaction(dataSource, lease, () => Promise.resolve());
    await expect(work).rejects.toMatchObject({ code: 'LOCK_BACKEND', transient: true, key: 'gone' });
  });
});
