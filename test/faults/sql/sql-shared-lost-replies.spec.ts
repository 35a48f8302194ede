import { setTimeout as pause } from 'node:timers/promises';
import type { Lease, Locker } from '../../../lib/core/index.js';
import { type Engine, SqlStage } from '../../support/stages/sql.stage.js';
import { connected } from '../../support/clients/connected.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';

const PERMIT = { permits: 2, lease: 3_000, wait: 5_000 };
/** A change of who shares a key takes two or three: to look, and to put the new text in the place of the old one. */
const STATEMENTS = [1, 2, 3];

/** As for locks of one holder: the server has done its part, and its answer is lost with the connection. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: replies about a shared key are lost', (engine) => {
  let stage: SqlStage;
  let proxy: TcpProxy;
  let [lossy, other]: Locker[] = [];

  beforeAll(async () => {
    stage = await SqlStage.start(engine);
    proxy = await stage.proxy();
    [lossy, other] = [stage.locker(proxy.url), stage.locker()];
    await connected(lossy);
  }, 120_000);
  afterAll(() => stage.stop());

  /** To one of the next statements about the key. */
  const loseReply = (key: string, which: number): Promise<Buffer> => {
    let left = which;
    return proxy.dropNextReply((request) => request.includes(key) && --left === 0);
  };

  /** Whether one of two permits is free, and only one. */
  const hasRoomForOne = async (key: string): Promise<void> => {
    const last = await other!.acquire(key, { ...PERMIT, wait: 0 });
    expect(await other!.tryAcquire(key, PERMIT)).toBeUndefined();
    expect(await last.release()).toEqual({ released: true });
  };

  it.each(STATEMENTS)('to acquire, statement %d: one permit is taken', async (which) => {
    const key = `acquire ${String(which)}`;
    const held = await other!.acquire(key, PERMIT);
    const lost = loseReply(key, which);
    const lease = await lossy!.acquire(key, PERMIT);
    await lost;
    lease.assertHeld();
    expect(await other!.tryAcquire(key, PERMIT)).toBeUndefined();
    expect(await lease.release()).toEqual({ released: true });
    await hasRoomForOne(key);
    expect(await held.release()).toEqual({ released: true });
    await other!.using(key, { wait: 0 }, () => undefined);
  });

  it.each(STATEMENTS.slice(0, 2))('to release, statement %d: it was one', async (which) => {
    const key = `release ${String(which)}`;
    const [held, lease] = [await other!.acquire(key, PERMIT), await lossy!.acquire(key, PERMIT)];
    const lost = loseReply(key, which);
    const released = lease.release();
    await lost;
    expect(await released).toEqual({ released: true });
    held.assertHeld();
    await hasRoomForOne(key);
    expect(await held.release()).toEqual({ released: true });
  });

  it('to renew: both leases are as good as before', async () => {
    const leases: Lease[] = [await other!.acquire('renew', PERMIT), await lossy!.acquire('renew', PERMIT)];
    for (const which of STATEMENTS.slice(0, 2)) await loseReply('renew', which);
    await pause(PERMIT.lease / 2);
    for (const lease of leases) lease.assertHeld();
    expect(await other!.tryAcquire('renew', PERMIT)).toBeUndefined();
    for (const lease of leases) expect(await lease.release()).toEqual({ released: true });
  });
});
