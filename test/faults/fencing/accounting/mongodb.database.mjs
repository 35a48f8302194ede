// The steps of the accounting test on MongoDB, which has no savepoints, and reports a conflict instead of a deadlock.
import mongoose from 'mongoose';
import { clsTransactions, currentTransaction, mongooseTransactions } from 'nestjs-locked/fencing';
import { createHost } from '../../../support/fencing/open-client.mjs';

async function openHost(connection) {
  const { TransactionalAdapterMongoose } = await import('@nestjs-cls/transactional-adapter-mongoose');
  return await createHost(connection, new TransactionalAdapterMongoose({ mongooseConnectionToken: 'db' }));
}

export async function openMongodb({ client, url, poolSize }) {
  const options = { dbName: `accounting-${process.pid}`, maxPoolSize: poolSize };
  const connection = await mongoose.createConnection(url, options).asPromise();
  const Entry = connection.model('Entry', new mongoose.Schema({ _id: String }));
  await Entry.replaceOne({ _id: 'taken' }, {}, { upsert: true });
  const host = client.includes('cls') ? await openHost(connection) : undefined;
  const transactions = mongooseTransactions(connection);
  const admin = connection.getClient().db('admin');
  const countOpen = async () => (await admin.command({ serverStatus: 1 })).transactions.currentOpen;

  return {
    client: connection,
    host,
    transactions: host ? clsTransactions(host, transactions) : transactions,
    current: () => (host ? host.tx : currentTransaction(connection)),
    isOutside: (session) => session === null,
    controls: ['startTransaction', 'commitTransaction', 'abortTransaction', 'endSession'].map(
      (method) => async (session) => await session?.[method](),
    ),
    insert: (session, _id) => Entry.create([{ _id }], { session }),
    read: (session) => Entry.findById('taken').session(session).exec(),
    fail: (session) => Entry.create([{ _id: 'taken' }], { session }),
    async createCounter(_session, callId) {
      const read = (session) =>
        Entry.countDocuments({ _id: { $in: [`${callId}#0`, `${callId}#1`] } }, { session }).exec();
      return {
        read,
        raise: async (session) => await Entry.create([{ _id: `${callId}#${await read(session)}` }], { session }),
      };
    },
    disconnect: (session) => admin.command({ killSessions: [session.id] }),
    insertFence: (_id, token) =>
      connection.collection('nestjs_locked_fences').insertOne({ _id, backend: 'memory', token, raised: 0 }),
    listEntries: () => Entry.distinct('_id').exec(),
    hasOpenTransaction: async () => (await countOpen()) > 0,
    describePool: async () => {
      const sessions = [...connection.getClient().s.activeSessions].filter(({ explicit }) => explicit);
      return `used by ${sessions.length} sessions`;
    },
  };
}
