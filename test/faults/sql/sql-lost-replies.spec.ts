import { setTimeout as pause } from 'node:timers/promises';
import type { Locker } from '../../../lib/core/index.js';
import { type Engine, SqlStage } from '../../support/stages/sql.stage.js';
import { askUntil } from '../../support/timing/ask-until.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { rounds } from '../../support/rounds.js';
import { connected } from '../../support/clients/connected.js';

const OPTIONS = { lease: 3_000, wait: 5_000 };
const ROUNDS = rounds('lostSqlReplies');

/** F22-F24: the server has done its part, and its answer is lost with the connection. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: replies are lost', (engine) => {
  let stage: SqlStage;
  let proxy: TcpProxy;
  let locker: Locker;

  beforeAll(async () => {
    stage = await SqlStage.start(engine);
    proxy = await stage.proxy();
    locker = stage.locker(proxy.url);
    await connected(locker);
  }, 120_000);

  afterAll(() => stage.stop());

  /** Loses the reply to the nth statement about the key. Both protocols send a key as plain text. */
  function loseReplyAbout(key: string, nth = 1): Promise<Buffer> {
    let seen = 0;
    return proxy.dropNextReply((request) => request.includes(key) && ++seen === nth);
  }

  it.each([5_000, 0])(
    `to acquire, with a wait of %d ms, ${String(ROUNDS)} times: one grant, and its tokens are those that were lost`,
    async (wait) => {
      for (let round = 0; round < ROUNDS; round++) {
        const key = `acquire-${String(wait)}-${String(round)}`;
        // So that the next statement is the one that grants, also where a new key takes several.
        await stage.locker().using(key, () => undefined);
        const lost = loseReplyAbout(key);
        const lease = await locker.acquire(key, { ...OPTIONS, wait });
        await lost;
        lease.assertHeld();
        expect(await stage.tokenOf(key)).toBe(lease.token);
        expect(await lease.release()).toEqual({ released: true });
      }
      expect(await stage.held()).toBe(0);
    },
  );

  it('to acquire, and the link is away until core has given up: nobody has the key soon after', async () => {
    const lost = loseReplyAbout('abandoned').then(() => proxy.refuse());
    const asked = locker.acquire('abandoned', { lease: 60_000, wait: 0 });
    await expect(asked).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
    await lost;
    // As long as one attempt to take it back lasts.
    await pause(2_000);
    await proxy.heal();
    await askUntil('nobody has it', async () => (await stage.held()) === 0);
    const next = await locker.acquire('abandoned', { ...OPTIONS, wait: 0 });
    expect(await next.release()).toEqual({ released: true });
  });

  it(`to release, ${String(ROUNDS)} times: it was one, and whoever holds the key next keeps it`, async () => {
    const other = stage.locker();
    for (let round = 0; round < ROUNDS; round++) {
      const lease = await locker.acquire('release', OPTIONS);
      const lost = loseReplyAbout('release');
      const next = other.acquire('release', OPTIONS);
      const released = lease.release();
      await lost;
      const held = await next;
      expect(await released).toEqual({ released: true });
      held.assertHeld();
      expect(await stage.tokenOf('release')).toBe(held.token);
      expect(await held.release()).toEqual({ released: true });
    }
    expect(await stage.held()).toBe(0);
  });

  it.each([1, 2])(
    'to statement %d of a release that finds a waiter: the waiter gets the key and keeps it',
    async (nth) => {
      const key = `pass-on-${String(nth)}`;
      const lease = await locker.acquire(key, { lease: 60_000 });
      const next = stage.locker().acquire(key, OPTIONS);
      await stage.untilAwaited(key);
      const lost = loseReplyAbout(key, nth);
      expect(await lease.release()).toEqual({ released: true });
      await lost;
      const held = await next;
      expect(await stage.tokenOf(key)).toBe(held.token);
      expect(await held.release()).toEqual({ released: true });
    },
  );

  it('to renew: the lease is as good as before', async () => {
    const lease = await locker.acquire('renew', OPTIONS);
    for (let round = 0; round < 3; round++) await loseReplyAbout('renew');
    await pause(OPTIONS.lease / 3);
    lease.assertHeld();
    expect(await stage.tokenOf('renew')).toBe(lease.token);
    expect(await lease.release()).toEqual({ released: true });
  });

  it.each([1, 2, 3])('to statement %d of a waiter, three times: it still gets the key', async (nth) => {
    const key = `want-${String(nth)}`;
    const lease = await stage.locker().acquire(key, { ...OPTIONS, lease: 10_000 });
    const lost = loseReplyAbout(key, nth);
    const waiting = locker.acquire(key, OPTIONS);
    await lost;
    for (let again = 0; again < 2; again++) await loseReplyAbout(key);
    await stage.untilAwaited(key);
    await lease.release();
    expect(await (await waiting).release()).toEqual({ released: true });
  });
});
