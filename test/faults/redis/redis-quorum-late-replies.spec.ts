import { randomUUID } from 'node:crypto';
import { redis, redisQuorum } from '../../../lib/backends/redis/index.js';
import { type Lease, Locker } from '../../../lib/core/index.js';
import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { listLeftoverKeys } from '../../support/clients/leftover-keys.js';
import { QuorumFixture } from '../../support/fixtures/quorum.fixture.js';
import { LOCKER } from '../../support/servers/redis-server.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';

type ServerNumber = 1 | 2 | 3;

describe('a quorum with late or lost replies', () => {
  let fixture: QuorumFixture;
  let proxies: readonly TcpProxy[];
  /** Reaches the servers through the proxies. */
  let client: LockBackend;

  beforeEach(async () => {
    fixture = await QuorumFixture.open();
    proxies = await Promise.all(fixture.servers.map(({ url }) => TcpProxy.start(url)));
    client = redisQuorum(proxies.map(({ url }) => ({ url })));
    await client.ping();
    await fixture.acquireOrFail(client, { key: 'warm-up' }).then((hold) => hold.release({ used: 1 }));
  }, 300_000);

  afterEach(async () => {
    await client.close?.();
    await Promise.all(proxies.map((proxy) => proxy.close()));
    await fixture.close();
  });

  function getProxy(number: ServerNumber): TcpProxy {
    const proxy = proxies[number - 1];
    if (!proxy) throw new Error('The quorum has only three servers.');
    return proxy;
  }

  async function setForeignLock(...numbers: readonly ServerNumber[]): Promise<void> {
    for (const number of numbers) {
      await fixture.server(number).administer((admin) => admin.set(`lock:${fixture.key}`, 'foreign', 'PX', 60_000));
    }
  }

  async function deleteLock(number: ServerNumber): Promise<void> {
    await fixture.server(number).administer((admin) => admin.del(`lock:${fixture.key}`));
  }

  /** Counts the EVALSHA calls on the server, including failed ones. */
  function countCalls(number: ServerNumber): Promise<number> {
    return fixture.server(number).administer(async (admin) => {
      const [, calls = '0'] = /cmdstat_evalsha:calls=(\d+)/.exec(await admin.info('commandstats')) ?? [];
      return Number(calls);
    });
  }

  async function untilCalled(number: ServerNumber, times: number): Promise<void> {
    await pollUntil(`the server has received ${String(times)} calls`, async () => (await countCalls(number)) >= times);
  }

  it('returns the same token block for a retry, even if a slow server has since granted a higher one', async () => {
    await fixture.setClockAhead(3, 60_000);
    getProxy(3).blackhole('toClient');
    const [before, owner] = [await countCalls(3), randomUUID()];
    const first = await fixture.acquireOrFail(client, { owner });
    await untilCalled(3, before + 1);
    getProxy(1).blackhole('toClient');
    const again = fixture.acquireOrFail(client, { owner });
    await getProxy(3).heal();
    expect((await again).first).toBe(first.first);
    await getProxy(1).heal();
  });

  it('keeps the grant of a second attempt when the rollback of the same owner’s first attempt arrives late', async () => {
    const owner = randomUUID();
    await setForeignLock(2, 3);
    await fixture.server(1).administer((admin) => admin.script('FLUSH'));
    await fixture.server(1).administer((admin) => admin.config('RESETSTAT'));
    getProxy(1).blackhole('toClient');
    getProxy(2).blackhole('toClient');
    getProxy(3).blackhole('toClient');
    const first = fixture.tryAcquire(client, { owner }).catch((error: unknown) => error);
    await untilCalled(1, 1);
    // Another client loads the script, so new commands now overtake the command that must be resent after NOSCRIPT.
    const other = redis({ url: fixture.server(1).url });
    await fixture.acquireOrFail(other, { key: 'other' });
    await other.close?.();
    const before = await countCalls(1);
    await Promise.all([getProxy(2).heal(), getProxy(3).heal()]);
    expect(await first).toMatchObject({ busy: true });
    await untilCalled(1, before + 1);
    await deleteLock(2);
    // A refusal from server 3 would shorten the time that the other two have to reply.
    getProxy(3).blackhole('toClient');
    const second = fixture.acquireOrFail(client, { owner });
    await pollUntil(
      'server 2 has granted the key',
      async () => (await fixture.getLockValue(2))?.endsWith(owner) === true,
    );
    await getProxy(1).heal();
    const hold = await second;
    await getProxy(3).heal();
    await deleteLock(3);
    expect(await fixture.tryAcquire(fixture.client())).toMatchObject({ busy: true });
    expect(await fixture.getLockValue(1)).toBe(await fixture.getLockValue(2));
    expect(await hold.release({ used: 1 })).toBe(true);
  });

  it('releases a grant whose reply was lost, even if the server rejected the retry', async () => {
    const lost = getProxy(3).dropNextReply((request) => request.includes('acquire'));
    const granting = fixture.acquireOrFail(client, { leaseMs: 60_000 });
    await lost;
    getProxy(3).blackhole('both');
    const hold = await granting;
    const grant = await fixture.getLockValue(3);
    expect(grant).not.toBeNull();
    const setAclRule = (rule: string) =>
      fixture.server(3).administer((admin) => admin.acl('SETUSER', LOCKER.username, rule));
    await setAclRule('-evalsha');
    await getProxy(3).heal();
    await new Promise<void>((resolve) => {
      getProxy(3).filter((direction, chunk) => {
        if (direction === 'toClient' && chunk.includes('NOPERM')) resolve();
        return chunk;
      });
    });
    await setAclRule('+evalsha');
    expect(await hold.release({ used: 1 })).toBe(true);
    await pollUntil('server 3 is free', async () => (await fixture.getLockValue(3)) === null);
  });

  /** Retries until all given servers hold the key. A server that replies after the majority is not part of the hold. */
  async function acquireOnAll(numbers: readonly ServerNumber[], acquire: () => Promise<Lease>): Promise<Lease> {
    for (let attempt = 0; attempt < 50; attempt++) {
      const lease = await acquire();
      const locks = await Promise.all(numbers.map((number) => fixture.getLockValue(number)));
      if (locks.every((lock) => lock?.startsWith(`${String(lease.token)}.`))) return lease;
      await lease.release();
    }
    throw new Error(`The key was never held on all of the servers ${numbers.join(', ')}.`);
  }

  it.each([
    ['from two servers', [1, 2], []],
    ['from one server, while another never granted the key', [1], [3]],
  ] as const)(
    'reports a release as successful although replies were lost: %s',
    async (_description, lossy, foreign) => {
      await setForeignLock(...foreign);
      const locker = new Locker(client);
      const lease = await acquireOnAll(lossy, () => locker.acquire(fixture.key, { lease: 10_000 }));
      const isRelease = (request: Buffer): boolean => request.includes('release');
      const lost = Promise.all(lossy.map((number) => getProxy(number).dropNextReply(isRelease)));
      const released = lease.release();
      await lost;
      expect(await released).toEqual({ released: true });
      for (const number of lossy) expect(await listLeftoverKeys(fixture.server(number))).toEqual([]);
    },
  );
});
