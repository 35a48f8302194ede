import { randomUUID } from 'node:crypto';
import type { Lease } from '../../../lib/core/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';

/** Corrupts the token of a grant. The reply keeps its length and its owner. */
const corrupt = (chunk: Buffer): Buffer =>
  Buffer.from(chunk.toString('latin1').replace(/1 (\d+)\./, '1 $1:'), 'latin1');

/** The reply to a successful renewal, and a corrupted version of it. */
const RENEWED = '$1\r\n1\r\n';
const UNREADABLE = '$1\r\nl\r\n';

/** F63: an unreadable grant is never used, and the other requests in its batch still get their replies. */
describe('redis: a reply that was corrupted in transit', () => {
  let fixture: RedisFixture;
  let proxy: TcpProxy;

  beforeAll(async () => {
    fixture = await RedisFixture.start();
    proxy = await TcpProxy.start(fixture.server.url);
  });
  afterAll(async () => {
    await proxy.close();
    await fixture.stop();
  });

  async function acquireTwoKeys(wait: number): Promise<[corrupted: Promise<Lease>, intact: Promise<Lease>]> {
    const locker = fixture.locker(proxy.url);
    const key = randomUUID();
    await locker.using(key, () => Promise.resolve());
    let isCorrupted = false;
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer' || isCorrupted) return chunk;
      const corrupted = corrupt(chunk);
      isCorrupted = !corrupted.equals(chunk);
      return corrupted;
    });
    const acquisitions = [key, `${key}-beside`].map((name) => locker.acquire(name, { wait, lease: 60_000 }));
    await Promise.allSettled(acquisitions);
    expect(isCorrupted).toBe(true);
    return acquisitions as [Promise<Lease>, Promise<Lease>];
  }

  async function expectHeldAndReleased(lease: Lease): Promise<void> {
    lease.assertHeld();
    expect(await lease.release()).toEqual({ released: true });
  }

  it('fails only the call that it belongs to', async () => {
    const [corrupted, intact] = await acquireTwoKeys(0);
    await expect(corrupted).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
    await expectHeldAndReleased(await intact);
    await pollUntil('the unreadable grant is abandoned', async () => (await fixture.leftoverKeys()).length === 0);
  });

  it('is retried by a caller that waits, which then gets the grant', async () => {
    for (const lease of await Promise.all(await acquireTwoKeys(5_000))) await expectHeldAndReleased(lease);
  });

  it('does not lose the lease if it is the reply to a renewal', async () => {
    const locker = fixture.locker(proxy.url);
    const lease = await locker.acquire(randomUUID(), { lease: 3_000 });
    let corrupted = 0;
    let renewals = 0;
    proxy.filter((direction, chunk) => {
      const isRenewal = direction === 'toClient' && chunk.includes(RENEWED);
      if (isRenewal) renewals++;
      if (!isRenewal || corrupted > 0) return chunk;
      corrupted++;
      return Buffer.from(chunk.toString('latin1').replace(RENEWED, UNREADABLE), 'latin1');
    });
    await pollUntil('the lease is renewed again', () => Promise.resolve(renewals > 1));
    await expectHeldAndReleased(lease);
    expect(corrupted).toBe(1);
  });
});
