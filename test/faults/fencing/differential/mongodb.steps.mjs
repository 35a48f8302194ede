// Adds the steps and observations of the differential test to those of the accounting test.
import mongoose from 'mongoose';
import { openMongodb } from '../accounting/mongodb.database.mjs';

export async function openMongodbSteps(options) {
  const db = await openMongodb(options);
  const connection = db.client;
  const Order = connection.model('Order', new mongoose.Schema({ _id: Number }));
  const schema = new mongoose.Schema({ _id: Number, balance: Number, orders: [{ type: Number, ref: 'Order' }] });
  const Account = connection.model('Account', schema);
  await Promise.all([Order.init(), Account.init()]);
  const admin = new mongoose.mongo.MongoClient(options.url);
  const collection = (name) => admin.db(connection.name).collection(name);
  const notTaken = { _id: { $ne: 'taken' } };
  const read = (name) => collection(name).find(notTaken).sort('_id').toArray();
  /** Mongoose restores the state of the documents that an aborted transaction has saved. */
  let documents = [];

  return {
    ...db,
    ownTransaction: (work) => connection.transaction(work),
    // MongoDB has no savepoints.
    savepoint: (session, work) => work(session),
    propagation: 'REQUIRED',
    close: () => connection.close(),
    closeAdmin: () => admin.close(),
    update: (session, balance) =>
      Account.findByIdAndUpdate(1, { $inc: { balance } }, { session, returnDocument: 'after' }).exec(),
    async create(session, { id, balance }, orders) {
      for (const order of orders) await new Order({ _id: order.id }).save({ session });
      const account = new Account({ _id: id, balance, orders: orders.map((order) => order.id) });
      documents.push(account);
      return (await account.save({ session })).toObject();
    },
    load: (session) => Account.find().sort('_id').populate('orders').session(session).exec(),
    sendInvalid: (session) => new Account({ _id: 2, balance: 'none' }).save({ session }),
    readIsolation: (session) => session.transaction.options.readConcern,

    raiseFence: () => collection('nestjs_locked_fences').updateMany({}, { $inc: { token: 1_000_000_000 } }),

    async reset() {
      documents = [];
      await Promise.all(
        ['nestjs_locked_fences', 'entries', 'orders', 'accounts'].map((name) => collection(name).deleteMany(notTaken)),
      );
      await collection('accounts').insertOne({ _id: 1, balance: 100 });
    },

    readRows: async () => ({
      entries: await read('entries'),
      accounts: await read('accounts'),
      orders: await read('orders'),
    }),
    describeDocuments: () => documents.map((document) => [document.isNew, document.modifiedPaths()]),
    describePool: async () => [await db.describePool(), await db.hasOpenTransaction()],
    describeClosedPool: async () => [await db.describePool(), connection.getClient().topology?.isConnected() === true],
  };
}
