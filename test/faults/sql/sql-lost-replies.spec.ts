import { setTimeout as pause } from 'node:timers/promises';
import type { Locker } from '../../../lib/core/index.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { rounds } from '../../support/rounds.js';
import { ensureConnected } from '../../support/clients/ensure-connected.js';

const OPTIONS = { lease: 3_000, wait: 5_000 };
const ROUNDS = rounds('lostSqlReplies');

/** F22-F24: the server runs the statement, but the connection breaks before the reply arrives. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: lost replies', (engine) => {
  let fixture: SqlFixture;
  let proxy: TcpProxy;
  let locker: Locker;

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
    proxy = await fixture.proxy();
    locker = fixture.locker(proxy.url);
    await ensureConnected(locker);
  }, 120_000);

  afterAll(() => fixture.stop());

  /** Drops the reply to the nth statement that contains the key. Both protocols send the key as plain text. */
  function loseReply(key: string, nth = 1): Promise<Buffer> {
    let seen = 0;
    return proxy.dropNextReply((request) => request.includes(key) && ++seen === nth);
  }

  it.each([5_000, 0])(
    `acquire, with a wait of %d ms, ${String(ROUNDS)} times: grants once, with the tokens of the lost reply`,
    async (wait) => {
      for (let round = 0; round < ROUNDS; round++) {
        const key = `acquire-${String(wait)}-${String(round)}`;
        // Creates the row, so that the next statement is the grant even on an engine that needs several for a new key.
        await fixture.locker().using(key, () => undefined);
        const lost = loseReply(key);
        const lease = await locker.acquire(key, { ...OPTIONS, wait });
        await lost;
        lease.assertHeld();
        expect(await fixture.getToken(key)).toBe(lease.token);
        expect(await lease.release()).toEqual({ released: true });
      }
      expect(await fixture.countHeld()).toBe(0);
    },
  );

  it('acquire, with the connection down until core gives up: frees the key soon after it is back', async () => {
    const lost = loseReply('abandoned').then(() => proxy.refuse());
    const acquiring = locker.acquire('abandoned', { lease: 60_000, wait: 0 });
    await expect(acquiring).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
    await lost;
    // Outlasts one attempt to abandon the grant.
    await pause(2_000);
    await proxy.heal();
    await pollUntil('the key is free', async () => (await fixture.countHeld()) === 0);
    const next = await locker.acquire('abandoned', { ...OPTIONS, wait: 0 });
    expect(await next.release()).toEqual({ released: true });
  });

  it(`release, ${String(ROUNDS)} times: reports success, and does not affect the next holder`, async () => {
    const other = fixture.locker();
    for (let round = 0; round < ROUNDS; round++) {
      const lease = await locker.acquire('release', OPTIONS);
      const lost = loseReply('release');
      const next = other.acquire('release', OPTIONS);
      const released = lease.release();
      await lost;
      const held = await next;
      expect(await released).toEqual({ released: true });
      held.assertHeld();
      expect(await fixture.getToken('release')).toBe(held.token);
      expect(await held.release()).toEqual({ released: true });
    }
    expect(await fixture.countHeld()).toBe(0);
  });

  it.each([1, 2])('statement %d of a release with a waiter: the waiter gets the key and keeps it', async (nth) => {
    const key = `pass-on-${String(nth)}`;
    const lease = await locker.acquire(key, { lease: 60_000 });
    const next = fixture.locker().acquire(key, OPTIONS);
    await fixture.untilHasWaiter(key);
    const lost = loseReply(key, nth);
    expect(await lease.release()).toEqual({ released: true });
    await lost;
    const held = await next;
    expect(await fixture.getToken(key)).toBe(held.token);
    expect(await held.release()).toEqual({ released: true });
  });

  it('renew: keeps the lease held', async () => {
    const lease = await locker.acquire('renew', OPTIONS);
    for (let round = 0; round < 3; round++) await loseReply('renew');
    await pause(OPTIONS.lease / 3);
    lease.assertHeld();
    expect(await fixture.getToken('renew')).toBe(lease.token);
    expect(await lease.release()).toEqual({ released: true });
  });

  it.each([1, 2, 3])('statement %d of a waiter and the two after it: the waiter still gets the key', async (nth) => {
    const key = `want-${String(nth)}`;
    const lease = await fixture.locker().acquire(key, { ...OPTIONS, lease: 10_000 });
    const lost = loseReply(key, nth);
    const waiting = locker.acquire(key, OPTIONS);
    await lost;
    for (let again = 0; again < 2; again++) await loseReply(key);
    await fixture.untilHasWaiter(key);
    await lease.release();
    expect(await (await waiting).release()).toEqual({ released: true });
  });
});
