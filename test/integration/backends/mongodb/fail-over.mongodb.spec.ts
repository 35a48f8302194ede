import { randomUUID } from 'node:crypto';
import { MongoClient } from 'mongodb';
import { mongodb } from '../../../../lib/backends/mongodb/index.js';
import { MongodbAdapter } from '../../../../lib/backends/mongodb/mongodb.adapter.js';
import { createSource } from '../../../../lib/backends/mongodb/mongodb.options.js';
import { LockBusyError, Locker } from '../../../../lib/core/index.js';
import { MongodbReplicaSet } from '../../../support/servers/mongodb-replica-set.js';
import { withMongodb } from '../../../support/servers/mongodb-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

describe('the MongoDB backend on a replica set with default election settings', () => {
  let replicaSet: MongodbReplicaSet;

  beforeAll(async () => {
    replicaSet = await MongodbReplicaSet.start();
  }, 300_000);

  afterAll(() => replicaSet.stop());

  it('confirms no read or swap while the primary cannot reach a majority, even with w=1 in the URL', async () => {
    const adapter = new MongodbAdapter(createSource({ url: `${replicaSet.url}&w=1` }, MongoClient));
    const create = (id: string) =>
      adapter.swap({ id, expectedVersion: undefined, version: randomUUID(), text: 'text', ttlMs: undefined });
    await pollUntil('the adapter is prepared', () => adapter.prepare().then(() => true));
    expect(await create('lock:old')).toMatchObject({ outcome: 'applied' });
    await adapter.read('lock:old');

    const primary = await replicaSet.primary();
    const secondaries = replicaSet.members.filter((member) => member !== primary);
    for (const secondary of secondaries) secondary.signal('SIGSTOP');
    try {
      // The read comes first: after an unreplicated write, even an update that changes nothing would wait.
      await expect(adapter.read('lock:old')).rejects.toMatchObject({ code: 'LOCK_BACKEND', transient: true });
      expect(await create('lock:new')).toMatchObject({ outcome: 'unknown' });
    } finally {
      for (const secondary of secondaries) secondary.signal('SIGCONT');
      await adapter.close();
    }
    await replicaSet.untilReady();
  }, 120_000);

  it.each([
    ['steps down', stepDown],
    ['is killed', kill],
  ])(
    'keeps a lease of 30 s, and its fencing tokens in order, when the primary %s',
    async (key, disrupt) => {
      const [holder, contender] = [0, 1].map(() => new Locker(mongodb({ url: replicaSet.url }), { lease: '30s' }));
      try {
        const lease = await holder!.acquire(key);
        await disrupt();
        // The time left increases only when the new primary has confirmed a renewal.
        const remainingBefore = lease.remainingMs;
        await pollUntil('the lease is renewed', () => Promise.resolve(lease.remainingMs > remainingBefore), 30_000);
        await expect(contender!.acquire(key, { wait: 0 })).rejects.toThrow(LockBusyError);
        expect(await lease.release()).toEqual({ released: true });
        expect((await contender!.acquire(key)).token).toBeGreaterThan(lease.token);
      } finally {
        await Promise.all([holder!.close({ drain: 0 }), contender!.close({ drain: 0 })]);
      }
    },
    120_000,
  );

  async function stepDown(): Promise<void> {
    const { adminUrl } = await replicaSet.primary();
    await withMongodb(adminUrl, (client) =>
      client.db('admin').command({ replSetStepDown: 11, secondaryCatchUpPeriodSecs: 10 }),
    );
    await replicaSet.untilReady();
  }

  async function kill(): Promise<void> {
    const primary = await replicaSet.primary();
    await primary.kill();
    await replicaSet.successorOf(primary);
  }
});
