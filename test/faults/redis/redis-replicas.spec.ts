import { once } from 'node:events';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { redis } from '../../../lib/backends/redis/index.js';
import { getSlotKey } from '../../../lib/core/operations/record-keys.js';
import { monitorRedis } from '../../support/clients/monitor-redis.js';
import { ADMIN, type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { interceptMarks } from '../claims/intercept-marks.js';

describe('redis with minReplicas', () => {
  let master: RedisServer;
  let replica: RedisServer;
  let locker: Locker;
  let otherLocker: Locker;

  beforeAll(async () => {
    const config = { masterauth: ADMIN.password, 'repl-diskless-sync-delay': '0' };
    master = await startRedis({ config });
    replica = await startRedis({ config: { ...config, replicaof: `${master.host} ${String(master.port)}` } });
    await pollUntil('the replica is online', () =>
      master.administer(async (admin) => (await admin.info('replication')).includes('state=online')),
    );
  }, 120_000);

  beforeEach(() => {
    [locker, otherLocker] = [1, 2].map(() => new Locker(redis({ url: master.url, minReplicas: 1 }))) as [
      Locker,
      Locker,
    ];
  });

  afterEach(async () => {
    replica.signal('SIGCONT');
    await Promise.all([locker.close({ drain: 0 }), otherLocker.close({ drain: 0 })]);
  });

  afterAll(async () => {
    await replica.stop();
    await master.stop();
  });

  it('replicates a grant before the caller receives it, also after waiting', async () => {
    const readLock = (server: RedisServer): Promise<string | null> => server.administer((admin) => admin.get('lock:k'));
    const first = await locker.acquire('k');
    expect(await readLock(replica)).toContain(String(first.token));
    const waiting = otherLocker.acquire('k');
    await pollUntil('the waiter is queued', () =>
      master.administer(async (admin) => (await admin.zcard('nestjs-locked:queue{lock:k}')) === 1),
    );
    await first.release();
    const second = await waiting;
    expect(second.token > first.token).toBe(true);
    expect(await readLock(replica)).toContain(String(second.token));
  });

  it('grants nothing without a replica’s acknowledgement, and names the option in the error', async () => {
    replica.signal('SIGSTOP');
    await expect(locker.acquire('silent', { wait: '5s' })).rejects.toMatchObject({
      code: 'LOCK_BACKEND',
      message: expect.stringContaining('minReplicas') as string,
    });
    await pollUntil('the grant on the master is released', () =>
      master.administer(async (admin) => (await admin.exists('lock:silent')) === 0),
    );
  });

  it('confirms a mark only once it is replicated, even if an earlier call wrote it', async () => {
    const [first, second] = [1, 2].map(() => redis({ url: master.url, minReplicas: 1 })) as [LockBackend, LockBackend];
    const writeMark = (backend: LockBackend): Promise<boolean> => backend.marks!.replace('marked', undefined, 'done');
    try {
      await Promise.all([first.ping(), second.ping()]);
      replica.signal('SIGSTOP');
      const unconfirmed = { code: 'LOCK_BACKEND', message: expect.stringContaining('minReplicas') as string };
      await expect(writeMark(first)).rejects.toMatchObject(unconfirmed);
      // The mark exists on the master. A plain WAIT would ignore it, because this connection has not written anything.
      await expect(writeMark(second)).rejects.toMatchObject(unconfirmed);
      replica.signal('SIGCONT');
      expect(await writeMark(second)).toBe(true);
      const copy = await replica.administer((admin) => admin.get('nestjs-locked:mark{lock:marked}'));
      expect(copy).toBe('done');
    } finally {
      await Promise.all([first.close?.(), second.close?.()]);
    }
  });

  it('writes a heartbeat without waiting for a replica', async () => {
    await locker.ping();
    replica.signal('SIGSTOP');
    expect(await locker.backend.marks!.replace(getSlotKey(99), undefined, '{}', 1_000)).toBe(true);
  });

  it("does not report a claim from another process's write that is not replicated", async () => {
    const ann = { owner: 'ann', ttl: '1m' } as const;
    const unconfirmed = { code: 'LOCK_BACKEND', message: expect.stringContaining('minReplicas') as string };
    const commands: string[][] = [];
    let stopMonitor: (() => void) | undefined;
    const overtaken = interceptMarks(redis({ url: master.url, minReplicas: 1 }), (marks) => ({
      async replace(...change) {
        await expect(otherLocker.claim('doc', ann)).rejects.toMatchObject(unconfirmed);
        stopMonitor ??= await monitorRedis(master.adminUrl, (name, args) =>
          commands.push([name.toUpperCase(), ...args]),
        );
        return await marks.replace(...change);
      },
    }));
    const late = new Locker(overtaken);
    try {
      await late.using('warm-up', () => undefined);
      replica.signal('SIGSTOP');
      await expect(late.claim('doc', ann)).rejects.toMatchObject(unconfirmed);

      // WAIT promises to cover only the writes of its own connection, so the late call must write the claim again. The
      // rejection does not prove that on Redis 7.0, whose WAIT also covers the earlier writes of other connections.
      const findWait = (): number => commands.findIndex(([name]) => name === 'WAIT');
      await pollUntil('WAIT is reported', async () => findWait() >= 0);
      const write = commands.slice(0, findWait()).find(([name]) => name === 'SET');
      const [, key = '', text] = write ?? [];
      expect(key).toContain('doc');
      expect(text).toBe(await master.administer((admin) => admin.get(key)));
    } finally {
      stopMonitor?.();
      await late.close();
    }
  });

  it('loses a lease in time if no replica acknowledges its renewals, without delaying other releases', async () => {
    const other = await locker.acquire('other', { lease: '5m' });
    const [waitSources, releaseSources] = [new Set<string>(), new Set<string>()];
    const stopMonitor = await monitorRedis(master.adminUrl, (command, args, source) => {
      if (/^wait$/i.test(command)) waitSources.add(source);
      if (/^eval/i.test(command) && args.includes('lock:other')) releaseSources.add(source);
    });
    const lease = await locker.acquire('fading', { lease: '1s' });
    replica.signal('SIGSTOP');
    const lost = once(lease.signal, 'abort');
    try {
      expect(await other.release()).toEqual({ released: true });
      await pollUntil('both commands are reported', async () => waitSources.size > 0 && releaseSources.size > 0);
    } finally {
      stopMonitor();
    }
    // WAIT blocks its connection, so the release must use another one.
    expect([...releaseSources].filter((source) => waitSources.has(source))).toEqual([]);
    await lost;
    expect(lease.signal.reason).toMatchObject({ code: 'LOCK_LOST', reason: 'expired' });
  });
});
