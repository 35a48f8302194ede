import { randomUUID } from 'node:crypto';
import type { Lease } from '../../../lib/core/index.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { RedisStage } from '../../support/stages/redis.stage.js';

/** A number that is none any more: the answer is as long as before, and says who it is for. */
const spoil = (chunk: Buffer): Buffer => Buffer.from(chunk.toString('latin1').replace(/1 (\d+)\./, '1 $1:'), 'latin1');

/** What a renewal answers, and what was one. */
const DONE = '$1\r\n1\r\n';
const UNREADABLE = '$1\r\nl\r\n';

/** F63: a grant that cannot be read is nobody's, and whoever asked beside it has its answer. */
describe('redis: an answer that was spoilt on its way', () => {
  let stage: RedisStage;
  let proxy: TcpProxy;

  beforeAll(async () => {
    stage = await RedisStage.start();
    proxy = await TcpProxy.start(stage.server.url);
  });
  afterAll(async () => {
    await proxy.close();
    await stage.stop();
  });

  async function ask(wait: number): Promise<[unread: Promise<Lease>, beside: Promise<Lease>]> {
    const locker = stage.locker(proxy.url);
    const key = randomUUID();
    await locker.using(key, () => Promise.resolve());
    let isSpoilt = false;
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer' || isSpoilt) return chunk;
      const spoilt = spoil(chunk);
      isSpoilt = !spoilt.equals(chunk);
      return spoilt;
    });
    const asked = [key, `${key}-beside`].map((each) => locker.acquire(each, { wait, lease: 60_000 }));
    await Promise.allSettled(asked);
    expect(isSpoilt).toBe(true);
    return asked as [Promise<Lease>, Promise<Lease>];
  }

  async function expectHeldAndReleased(lease: Lease): Promise<void> {
    lease.assertHeld();
    expect(await lease.release()).toEqual({ released: true });
  }

  it('fails the call that asked for it, and no other', async () => {
    const [unread, beside] = await ask(0);
    await expect(unread).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
    await expectHeldAndReleased(await beside);
    await askUntil('it is taken back', async () => (await stage.leftovers()).length === 0);
  });

  it('is asked for again by who waits, and found', async () => {
    for (const lease of await Promise.all(await ask(5_000))) await expectHeldAndReleased(lease);
  });

  it('is no loss of what it was to renew', async () => {
    const locker = stage.locker(proxy.url);
    const lease = await locker.acquire(randomUUID(), { lease: 3_000 });
    let spoilt = 0;
    let renewals = 0;
    proxy.filter((direction, chunk) => {
      const isDone = direction === 'toClient' && chunk.includes(DONE);
      if (isDone) renewals++;
      if (!isDone || spoilt > 0) return chunk;
      spoilt++;
      return Buffer.from(chunk.toString('latin1').replace(DONE, UNREADABLE), 'latin1');
    });
    await askUntil('it is renewed again', () => Promise.resolve(renewals > 1));
    await expectHeldAndReleased(lease);
    expect(spoilt).toBe(1);
  });
});
