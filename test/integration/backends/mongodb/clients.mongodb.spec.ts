import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { type CommandStartedEvent, MongoClient } from 'mongodb';
import { Mongoose } from 'mongoose';
import { mongodb, type MongodbLockOptions } from '../../../../lib/backends/mongodb/index.js';
import { MongodbAdapter } from '../../../../lib/backends/mongodb/mongodb.adapter.js';
import { createSource } from '../../../../lib/backends/mongodb/mongodb.options.js';
import { LockBusyError, Locker } from '../../../../lib/core/index.js';
import { blockEventLoop } from '../../../support/timing/block-event-loop.js';
import { MongodbReplicaSet } from '../../../support/servers/mongodb-replica-set.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

describe('the MongoDB backend', () => {
  let replicaSet: MongodbReplicaSet;
  let admin: MongoClient;
  const cleanups: (() => Promise<unknown>)[] = [];

  beforeAll(async () => {
    replicaSet = await MongodbReplicaSet.start({ members: 1 });
    admin = new MongoClient(replicaSet.url);
  }, 300_000);

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });

  afterAll(async () => {
    await admin.close();
    await replicaSet.stop();
  });

  function closeLater<T extends { close(): Promise<unknown> }>(resource: T): T {
    cleanups.push(() => resource.close());
    return resource;
  }

  function createLocker(options: MongodbLockOptions): Locker {
    const locker = new Locker(mongodb(options));
    cleanups.push(() => locker.close({ drain: 0 }));
    return locker;
  }

  async function countConnections(appName: string): Promise<number> {
    const stages = [{ $currentOp: { idleConnections: true } }, { $match: { appName } }];
    return (await admin.db('admin').aggregate(stages).toArray()).length;
  }

  describe("with the application's client", () => {
    it('accepts a reply that arrived while the event loop was blocked', async () => {
      const timeoutMs = 700;
      const client = closeLater(new MongoClient(replicaSet.url, { monitorCommands: true }));
      const adapter = closeLater(new MongodbAdapter(createSource({ client }, MongoClient)));
      await adapter.prepare();
      await adapter.read('blocked');
      adapter.setOperationTimeout(timeoutMs);
      // Block after the I/O phase, so that the timeout is due before the reply is read.
      client.once('commandStarted', () => void setImmediate().then(() => blockEventLoop(timeoutMs + 50)));
      await setImmediate();
      await expect(adapter.read('blocked')).resolves.toMatchObject({ record: undefined });
    });

    it('shares its locks between a URL, a MongoClient and a Mongoose connection', async () => {
      const connection = closeLater(new Mongoose().createConnection(replicaSet.url));
      await createLocker({ connection }).acquire('shared');
      for (const options of [{ url: replicaSet.url }, { client: admin }])
        await expect(createLocker(options).acquire('shared', { wait: 0 })).rejects.toThrow(LockBusyError);
    });

    it('uses the given database and collection', async () => {
      const connection = closeLater(new Mongoose().createConnection(replicaSet.url));
      const place = { database: 'other', collection: 'shop_locks' };
      for (const [index, source] of [{ url: replicaSet.url }, { client: admin }, { connection }].entries())
        await createLocker({ ...source, ...place }).acquire(`key${index}`);
      // After a second, the collection also has heartbeats.
      const records = admin.db('other').collection<{ _id: string }>('shop_locks');
      expect(await records.distinct('_id', { _id: /^lock:/ })).toEqual(['lock:key0', 'lock:key1', 'lock:key2']);
    });

    it("overrides the client's write concern in every command", async () => {
      const options = { w: 0, journal: false, readPreference: 'secondaryPreferred', monitorCommands: true } as const;
      const client = closeLater(await new MongoClient(replicaSet.url, options).connect());
      const commands: CommandStartedEvent[] = [];
      client.on('commandStarted', (event) => commands.push(event));
      const locker = createLocker({ client });
      await locker.using('concern', () => locker.ping());
      expect(commands.length).toBeGreaterThan(3);
      for (const { command } of commands.filter(({ commandName }) => commandName !== 'hello'))
        expect(command['writeConcern']).toEqual({ w: 'majority', j: true });
    });

    it('never closes the client, but closes its own', async () => {
      const client = closeLater(new MongoClient(replicaSet.url));
      const connection = closeLater(new Mongoose().createConnection(replicaSet.url));
      for (const source of [{ client }, { connection }, { url: `${replicaSet.url}&appName=own` }]) {
        const locker = createLocker(source);
        await locker.using('close', () => undefined);
        if ('url' in source) expect(await countConnections('own')).toBeGreaterThan(0);
        await locker.close();
      }
      await pollUntil('its own connections are closed', async () => (await countConnections('own')) === 0);
      expect(await client.db().collection('any').countDocuments()).toBe(0);
      expect(await connection.collection('any').countDocuments()).toBe(0);
    });

    it('reports a client that the application has closed', async () => {
      const client = new MongoClient(replicaSet.url);
      const locker = createLocker({ client });
      await locker.ping();
      await client.close();
      await expect(locker.acquire('closed')).rejects.toThrow('The MongoDB client has been closed');
    });

    it("keeps a lock out of Mongoose's implicit transaction", async () => {
      const mongoose = new Mongoose({ transactionAsyncLocalStorage: true });
      const connection = closeLater(mongoose.createConnection(replicaSet.url));
      const locker = createLocker({ connection });
      const transaction = connection.transaction(async () => {
        await locker.acquire('in-transaction');
        throw new Error('Roll back.');
      });
      await expect(transaction).rejects.toThrow('Roll back.');
      const other = createLocker({ client: admin });
      await expect(other.acquire('in-transaction', { wait: 0 })).rejects.toThrow(LockBusyError);
    });
  });

  describe('adapter', () => {
    async function createAdapter(options: MongodbLockOptions = { url: replicaSet.url }) {
      const collection = `locks_${randomUUID()}`;
      const adapter = closeLater(new MongodbAdapter(createSource({ ...options, collection }, MongoClient)));
      await adapter.prepare();
      const create = (id: string, ttlMs?: number, text = 'text') =>
        adapter.swap({ id, expectedVersion: undefined, version: randomUUID(), text, ttlMs });
      return { adapter, create, collection: admin.db().collection<{ _id: string }>(collection) };
    }

    const failNextUpdate = (data: object) =>
      admin.db('admin').command({
        ...{ configureFailPoint: 'failCommand', mode: { times: 1 } },
        data: { failCommands: ['findAndModify'], ...data },
      });

    it('stores IDs and texts that look like expressions unchanged', async () => {
      const { adapter, create } = await createAdapter();
      await create('lock:$$NOW', undefined, '$version');
      expect((await adapter.read('lock:$$NOW')).record?.text).toBe('$version');
    });

    it('lets exactly one of many concurrent swaps create a record', async () => {
      const { create } = await createAdapter();
      const results = await Promise.all(Array.from({ length: 20 }, () => create('lock:new')));
      expect(results.filter(({ outcome }) => outcome === 'applied')).toHaveLength(1);
    });

    it('lets the TTL index delete expired records and placeholders, and nothing else', async () => {
      await admin.db('admin').command({ setParameter: 1, ttlMonitorSleepSecs: 1 });
      const { adapter, create, collection } = await createAdapter();
      await adapter.read('lock:for-ever');
      await create('lock:for-ever');
      await create('lock:later', 3_600_000);
      for (const id of ['lock:for-ever', 'lock:later', 'lock:missing']) await adapter.read(id);
      await create('lock:expired', 1);
      const listIds = () => collection.distinct('_id');
      // The server does not delete the expired documents atomically.
      await pollUntil('the expired documents are deleted', async () => (await listIds()).length <= 2, 90_000);
      expect(await listIds()).toEqual(['lock:for-ever', 'lock:later']);
    }, 120_000);

    it('reports an unknown outcome after a write concern timeout (imitated by a fail point)', async () => {
      const { adapter, create } = await createAdapter();
      await failNextUpdate({ writeConcernError: { code: 64, errmsg: 'waiting for replication timed out' } });
      expect(await create('lock:a')).toMatchObject({ outcome: 'unknown' });
      expect((await adapter.read('lock:a')).record?.text).toBe('text');
    });

    it('times out on a client that has no timeouts (imitated by a fail point)', async () => {
      const { create } = await createAdapter({ client: closeLater(new MongoClient(replicaSet.url)) });
      await failNextUpdate({ blockConnection: true, blockTimeMS: 6_000 });
      expect(await create('lock:a')).toMatchObject({ outcome: 'unknown' });
    });
  });
});
