import { setTimeout as pause } from 'node:timers/promises';
import type { Lease, Locker } from '../../../lib/core/index.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { ensureConnected } from '../../support/clients/ensure-connected.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';

const PERMIT = { permits: 2, lease: 3_000, wait: 5_000 };
/** A change to the shared holders takes two or three statements, to read the list and then swap it. */
const STATEMENTS = [1, 2, 3];

/** As for exclusive locks: the server runs the statement, but the connection breaks before the reply arrives. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: lost replies for a shared lock', (engine) => {
  let fixture: SqlFixture;
  let proxy: TcpProxy;
  let [lossy, other]: Locker[] = [];

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
    proxy = await fixture.proxy();
    [lossy, other] = [fixture.locker(proxy.url), fixture.locker()];
    await ensureConnected(lossy);
  }, 120_000);
  afterAll(() => fixture.stop());

  /** Drops the reply to the nth statement that contains the key. */
  const loseReply = (key: string, nth: number): Promise<Buffer> => {
    let remaining = nth;
    return proxy.dropNextReply((request) => request.includes(key) && --remaining === 0);
  };

  /** Asserts that exactly one of the two permits is free. */
  const expectOneFreePermit = async (key: string): Promise<void> => {
    const last = await other!.acquire(key, { ...PERMIT, wait: 0 });
    expect(await other!.tryAcquire(key, PERMIT)).toBeUndefined();
    expect(await last.release()).toEqual({ released: true });
  };

  it.each(STATEMENTS)('acquire, statement %d: takes exactly one permit', async (nth) => {
    const key = `acquire ${String(nth)}`;
    const held = await other!.acquire(key, PERMIT);
    const lost = loseReply(key, nth);
    const lease = await lossy!.acquire(key, PERMIT);
    await lost;
    lease.assertHeld();
    expect(await other!.tryAcquire(key, PERMIT)).toBeUndefined();
    expect(await lease.release()).toEqual({ released: true });
    await expectOneFreePermit(key);
    expect(await held.release()).toEqual({ released: true });
    await other!.using(key, { wait: 0 }, () => undefined);
  });

  it.each(STATEMENTS.slice(0, 2))(
    'release, statement %d: reports success, and frees exactly one permit',
    async (nth) => {
      const key = `release ${String(nth)}`;
      const [held, lease] = [await other!.acquire(key, PERMIT), await lossy!.acquire(key, PERMIT)];
      const lost = loseReply(key, nth);
      const released = lease.release();
      await lost;
      expect(await released).toEqual({ released: true });
      held.assertHeld();
      await expectOneFreePermit(key);
      expect(await held.release()).toEqual({ released: true });
    },
  );

  it('renew: keeps both leases held', async () => {
    const leases: Lease[] = [await other!.acquire('renew', PERMIT), await lossy!.acquire('renew', PERMIT)];
    for (const nth of STATEMENTS.slice(0, 2)) await loseReply('renew', nth);
    await pause(PERMIT.lease / 2);
    for (const lease of leases) lease.assertHeld();
    expect(await other!.tryAcquire('renew', PERMIT)).toBeUndefined();
    for (const lease of leases) expect(await lease.release()).toEqual({ released: true });
  });
});
