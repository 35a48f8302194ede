import { AsyncResource } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { type ClientSession, MongoClient } from 'mongodb';
import { fencedTransaction, guard, mongodb } from '../../../../lib/backends/mongodb/index.js';
import { MongodbAdapter } from '../../../../lib/backends/mongodb/mongodb.adapter.js';
import { createSource } from '../../../../lib/backends/mongodb/mongodb.options.js';
import { type Lease, Locker, StaleTokenError } from '../../../../lib/core/index.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { SHARDS, startShardedMongodb } from '../../../support/servers/mongodb-sharded-cluster.js';
import { useFencing } from '../../fencing/clients/mongodb/fencing.fixture.js';

describe('a sharded MongoDB cluster', () => {
  let url: string;
  const fixture = useFencing(async () => {
    const server = await startShardedMongodb();
    url = server.url;
    return server;
  });
  const warnings = captureWarnings();

  it("grants locks, with a warning about the routers' clocks", async () => {
    const client = new MongoClient(url);
    for (const options of [{ url }, { client }]) {
      const locker = new Locker(mongodb(options), { operationTimeout: '10s' });
      expect(await locker.using('order', () => 'done')).toBe('done');
      await locker.close();
    }
    await client.close();
    const warning = expect.stringMatching(/^NESTJS_LOCKED_MONGODB .*clock.*mongos/);
    expect(warnings).toEqual([warning, warning]);
  }, 120_000);

  it('sends no batches', async () => {
    const client = new MongoClient(url, { monitorCommands: true });
    const adapter = new MongodbAdapter(createSource({ client }, MongoClient));
    adapter.setOperationTimeout(20_000);
    await adapter.read('lock:first');
    const commands: string[] = [];
    client.on('commandStarted', ({ commandName }) => commands.push(commandName));

    await Promise.all(Array.from({ length: 50 }, (_, index) => adapter.read(`lock:${index}`)));
    expect(commands).toEqual(Array(50).fill('findAndModify'));
    await client.close();
  }, 120_000);

  it("does not delay a new client's first fenced transaction while another one is open", async () => {
    const [client, locker] = [new MongoClient(url), fixture.createLocker()];
    const [lamp, desk] = [await locker.acquire('lamp'), await locker.acquire('desk')];
    const runOther = AsyncResource.bind(() =>
      fencedTransaction(client.db(fixture.db.databaseName), desk, async () => 'done'),
    );
    expect(await fencedTransaction(fixture.db, lamp, runOther)).toBe('done');
    await client.close();
  }, 30_000);

  type Work = (session: ClientSession) => Promise<void>;
  const withGuard = (lease: Lease, work: Work) =>
    fixture.db.client.withSession((session) =>
      session.withTransaction(async () => {
        await guard(lease, fixture.db, session);
        await work(session);
      }),
    );

  it.each([
    ['fencedTransaction()', (lease: Lease, work: Work) => fencedTransaction(fixture.db, lease, work)],
    ['guard()', withGuard],
  ])(
    'commits the first transaction across shards with %s, and rejects a stale one',
    async (_, transact) => {
      const { client } = fixture.db;
      const ledgers = SHARDS.map(() => client.db(randomUUID()).collection('ledger'));
      for (const [index, ledger] of ledgers.entries()) {
        await client.db('admin').command({ enableSharding: ledger.dbName, primaryShard: SHARDS[index] });
        await ledger.insertOne({ balance: 0 });
      }
      const credit: Work = async (session) => {
        for (const ledger of ledgers) await ledger.updateOne({}, { $inc: { balance: 1 } }, { session });
      };
      const { stale, newer } = await fixture.twoHolders(60_000);
      await transact(newer, credit);
      await expect(transact(stale, credit)).rejects.toThrow(StaleTokenError);
      for (const ledger of ledgers) expect(await ledger.findOne()).toMatchObject({ balance: 1 });
    },
    120_000,
  );
});
