import { PROVISIONAL_GRANT_MS } from '../../../lib/backends/sql/table/lock-row.js';
import { ensureConnected } from '../../support/clients/ensure-connected.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';

const LEASE_MS = 20_000;
const STALL_MS = 2_000;
const CASES = [
  ['killed', 'holder'],
  ['paused', 'holder'],
  ['killed', 'waiter'],
  ['paused', 'waiter'],
];

/** A killed process wakes the next waiter too early on MariaDB, and a paused one never wakes it. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: the next waiter gets the key when the row expires', (engine) => {
  let fixture: SqlFixture;
  const victims: Awaited<ReturnType<SqlFixture['contender']>>[] = [];

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
    // One by one, and before any test: on a busy machine, a starting process makes the requests of others time out.
    while (victims.length < CASES.length) victims.push(await fixture.contender());
  }, 120_000);
  afterAll(() => fixture.stop());

  it.concurrent.each(CASES)(
    'behind a %s %s',
    async (fault, role) => {
      const key = `${fault} ${role}`;
      const [victim, next] = [victims.pop()!, await ensureConnected(fixture.locker())];
      const first = await (await ensureConnected(fixture.locker())).acquire(key);
      const granted = victim.acquire(key, { lease: role === 'holder' ? '5s' : '60s' });
      // A waiter never replies.
      granted.catch(() => undefined);
      await fixture.untilQueued(key, 1);
      const waiting = next.acquire(key, { lease: '60s', wait: '30s' });
      await fixture.untilQueued(key, 2);

      if (role === 'holder') await Promise.all([first.release(), granted]);
      if (fault === 'killed') await victim.kill();
      else victim.signal('SIGSTOP');
      if (role === 'waiter') await first.release();
      const expiresAt = Number((await fixture.row(key))['expires_at']);
      if (role === 'waiter') expect(expiresAt).toBeLessThanOrEqual(Date.now() + PROVISIONAL_GRANT_MS);

      // A token is the server's time of the grant, in µs.
      const delayMs = Number((await waiting).token / 1000n) - expiresAt;
      expect(delayMs).toBeGreaterThanOrEqual(0);
      expect(delayMs).toBeLessThan(STALL_MS);
    },
    60_000,
  );

  it.concurrent('one provisional grant after the release, if a waiter has died', async () => {
    const lease = await fixture.locker().acquire('dead', { lease: LEASE_MS });
    const table = await fixture.table();
    await table.acquire('dead', 'killed', 1, LEASE_MS, true);
    await table.close();
    const waiting = fixture.locker().acquire('dead', { lease: LEASE_MS, wait: 20_000 });
    await fixture.untilQueued('dead', 2);
    await lease.release();
    const releasedAt = performance.now();
    const next = await waiting;
    expect(performance.now() - releasedAt).toBeGreaterThan(PROVISIONAL_GRANT_MS / 2);
    expect(performance.now() - releasedAt).toBeLessThan(4 * PROVISIONAL_GRANT_MS);
    await next.release();
  });
});
