import { AsyncLocalStorage } from 'node:async_hooks';
import { type ClientSession, type Db, MongoClient } from 'mongodb';
import { Mongoose, Schema } from 'mongoose';
import * as fencing from 'nestjs-locked/fencing';
import { fencedTransaction } from 'nestjs-locked/mongodb';
import { MongodbReplicaSet } from '../../servers/mongodb-replica-set.js';
import { createHost } from '../open-client.mjs';
import type { Subject, TestClient, TestDatabase } from './rule.js';

type MongodbDatabase = TestDatabase & { readonly engine: 'mongodb' };

const DB_NAME = 'bank';

const getAccounts = (db: Db) => db.collection<{ _id: number; balance: number }>('accounts');
const listEndings: TestClient['listEndings'] = (end) => [
  (session) => (session as ClientSession)[end === 'commit' ? 'commitTransaction' : 'abortTransaction'](),
];

/** Makes the driver use the URL's own address, such as that of a proxy, instead of the members that it discovers. */
export const toDirectUrl = (url: string): string => `${url}&directConnection=true`;

/** Starts a replica set for the enclosing `describe` block. */
export function useMongodbDatabase(): MongodbDatabase {
  let server: MongodbReplicaSet;
  let db: Db;
  const fences = () =>
    db.collection<{ _id: string; backend: string; token: bigint; raised: number }>('nestjs_locked_fences');

  beforeAll(async () => {
    server = await MongodbReplicaSet.start({ members: 1 });
    db = (await new MongoClient(server.url).connect()).db(DB_NAME);
  }, 300_000);
  beforeEach(async () => {
    await Promise.all([fences().deleteMany(), getAccounts(db).deleteMany()]);
    await getAccounts(db).insertMany([1, 2, 3].map((_id) => ({ _id, balance: 100 })));
  });
  afterAll(async () => {
    await db.client.close();
    await server.stop();
  });
  return {
    engine: 'mongodb',
    get url() {
      return server.url;
    },
    balances: async () => (await getAccounts(db).find().sort('_id').toArray()).map(({ balance }) => balance),
    listFences: async () =>
      (await fences().find().sort('_id').toArray()).map(({ _id, backend, token }) => `${_id} ${backend} ${token}`),
    insertFence: (_id, backend, token) => fences().insertOne({ _id, backend, token: BigInt(token), raised: 0 }),
  };
}

export function driverClient(database: MongodbDatabase): Subject<TestClient, MongodbDatabase> {
  return {
    name: 'the MongoDB driver',
    database,
    async open(maxPoolSize) {
      const db = (await new MongoClient(database.url, { maxPoolSize }).connect()).db(DB_NAME);
      // The driver has no currentTransaction(), so an application passes the session on by itself.
      const sessions = new AsyncLocalStorage<{ session: ClientSession }>();
      return {
        module: {},
        transact: (held, work, { table, tick } = {}) =>
          fencedTransaction(db, held, { collection: table, tick }, (session) =>
            sessions.run({ session }, work, session),
          ),
        transactUnfenced: (work) => db.client.withSession((session) => session.withTransaction(work)),
        current: () => sessions.getStore()!.session,
        read: async (_id) => (await getAccounts(db).findOne({ _id }, sessions.getStore()!))?.balance,
        write: (_id, balance) => getAccounts(db).updateOne({ _id }, { $set: { balance } }, sessions.getStore()),
        writeInjected: (_id, balance) => getAccounts(db).updateOne({ _id }, { $set: { balance } }),
        insert: (session, _id) => getAccounts(db).insertOne({ _id, balance: 0 }, { session: session as ClientSession }),
        listEndings,
        close: () => db.client.close(),
      };
    },
  };
}

async function openHost(connection: object) {
  // With a static import, Jest reports a cycle when nestjs-cls calls `require()` on NestJS.
  const { TransactionalAdapterMongoose } = await import('@nestjs-cls/transactional-adapter-mongoose');
  const host: unknown = await createHost(
    connection,
    new TransactionalAdapterMongoose({ mongooseConnectionToken: 'db' }),
  );
  return host as Parameters<typeof fencing.clsTransactions>[0];
}

/** @param through How a query finds the session. */
export function mongooseClient(
  through: 'currentTransaction()' | 'transactionAsyncLocalStorage' | 'nestjs-cls',
  database: MongodbDatabase,
): Subject<TestClient, MongodbDatabase> {
  return {
    name: `Mongoose and ${through}`,
    database,
    async open(maxPoolSize) {
      const transactionAsyncLocalStorage = through === 'transactionAsyncLocalStorage';
      const connection = await new Mongoose({ transactionAsyncLocalStorage })
        .createConnection(database.url, { dbName: DB_NAME, maxPoolSize })
        .asPromise();
      const Account = connection.model('Account', new Schema({ _id: Number, balance: Number }), 'accounts');
      await Account.init();
      const host = through === 'nestjs-cls' ? await openHost(connection) : undefined;
      const own = fencing.mongooseTransactions(connection);
      const transactions = (host ? fencing.clsTransactions(host, own) : own) as typeof own;
      const on = (session: unknown) => ({ session: session as never });
      const current = () =>
        transactionAsyncLocalStorage ? {} : on(host ? host.tx : fencing.currentTransaction(connection));
      return {
        module: { options: { transactions } },
        transact: (held, work, options = {}) => fencing.fencedTransaction(transactions, held, options, work),
        transactUnfenced: async (work) => await transactions.transaction(work),
        current: () => fencing.currentTransaction(connection),
        read: async (id) => (await Account.findById(id, null, current()))?.balance,
        write: (_id, balance) => Account.updateOne({ _id }, { balance }, current()).exec(),
        writeInjected: (_id, balance) => Account.updateOne({ _id }, { balance }).exec(),
        hasHost: host !== undefined,
        insert: (session, _id) => Account.create([{ _id, balance: 0 }], on(session)),
        listEndings,
        close: () => connection.close(),
      };
    },
  };
}
