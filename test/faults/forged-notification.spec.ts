import { keyHash } from '../../lib/backends/sql/waiting/wake-registry.js';
import type { Lease } from '../../lib/core/index.js';
import { SqlFixture } from '../support/fixtures/sql.fixture.js';
import { pollUntil } from '../support/timing/poll-until.js';
import type { TcpProxy } from '../support/proxy/tcp-proxy.js';
import { withSql } from '../support/clients/with-sql.js';
import { RedisFixture } from '../support/fixtures/redis.fixture.js';

const LONG_LEASE = { lease: '60s', wait: '60s' } as const;
const FORGED_TOKEN = 9_000_000_000_000_000n;

/**
 * Calls `forge` repeatedly until the waiter is granted the key, or has reacted to several forged notifications with a
 * request to the backend. The waiter must get the key only after the real release, with a token from the backend.
 */
async function expectNoEffect(held: Lease, waiting: Promise<Lease>, proxy: TcpProxy, forge: () => Promise<void>) {
  let granted: Lease | undefined;
  const next = waiting.then((lease) => (granted = lease));
  let received = 0;
  let reactions = 0;
  proxy.filter((direction, chunk) => {
    if (direction === 'toClient' && chunk.includes(String(FORGED_TOKEN))) received++;
    else if (direction === 'toServer' && received > reactions) reactions = received;
    return chunk;
  });
  await pollUntil('the waiter has read the notifications', async () => {
    await forge();
    return granted !== undefined || reactions >= 10;
  });
  expect(granted).toBeUndefined();
  held.assertHeld();
  await held.release();
  const { token } = await next;
  expect(token).toBeGreaterThan(held.token);
  expect(token).toBeLessThan(FORGED_TOKEN);
}

describe('a forged wake-up notification does not grant the lock', () => {
  it('postgres: NOTIFY from a role with only SELECT', async () => {
    const fixture = await SqlFixture.start('postgres');
    try {
      await fixture.sql(`CREATE ROLE reader LOGIN PASSWORD 'reader'`);
      await fixture.sql('GRANT CONNECT ON DATABASE locked TO reader');
      await fixture.sql('GRANT USAGE ON SCHEMA public TO reader');
      await fixture.sql('GRANT SELECT ON nestjs_locked TO reader');
      const readerUrl = Object.assign(new URL(fixture.server.url), { username: 'reader', password: 'reader' }).href;
      const proxy = await fixture.proxy();
      const held = await fixture.locker().acquire('k', LONG_LEASE);
      const waiting = fixture.locker(proxy.url).acquire('k', LONG_LEASE);
      await fixture.untilQueued('k', 1);
      await withSql(readerUrl, async (query) => {
        const [row] = await query(`SELECT split_part(owner, '|', 2) AS next FROM nestjs_locked`);
        const owner = String(row?.['next']);
        await expectNoEffect(held, waiting, proxy, async () => {
          const wellFormed = ` ${owner} ${FORGED_TOKEN} ${Date.now() + 2_500}`;
          for (const text of [wellFormed, '', ' ', ' x y z', ` ${owner}`, ` ${owner} -1 x`]) {
            await query(`SELECT pg_notify('nestjs_locked', $1)`, [keyHash('k') + text]);
          }
        });
      });
    } finally {
      await fixture.stop();
    }
  }, 120_000);

  it('redis: PUBLISH to the channel of a waiter', async () => {
    const fixture = await RedisFixture.start();
    try {
      const proxy = await fixture.proxy();
      const held = await fixture.locker().acquire('k', LONG_LEASE);
      const waiting = fixture.locker(proxy.url).acquire('k', LONG_LEASE);
      await fixture.untilWaitersSubscribed('k');
      const [[owner, entry] = []] = Object.entries(await fixture.admin.hgetall('nestjs-locked:waiters{lock:k}'));
      const channel = String(entry?.split('.')[2]);
      await expectNoEffect(held, waiting, proxy, async () => {
        await fixture.admin.publish(channel, `granted ${Date.now() * 1000} 5000 ${FORGED_TOKEN}.1.${String(owner)}`);
      });
    } finally {
      await fixture.stop();
    }
  }, 120_000);
});
