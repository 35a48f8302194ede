// Fails calls that have started an audit write without awaiting it, in a process without a listener for unhandled
// rejections, unlike that of Jest. Prints the outcome and the warnings of each task, and what was stored.
import { setImmediate } from 'node:timers/promises';
import { Mongoose, Schema } from 'mongoose';
import { Locker, memory } from 'nestjs-locked';
import { fencedTransaction, mongooseTransactions } from 'nestjs-locked/fencing';

const [url, dbName, option] = process.argv.slice(2);
const mongoose = new Mongoose({ transactionAsyncLocalStorage: option === 'true' });
const connection = await mongoose.createConnection(url, { dbName }).asPromise();
const Audit = connection.model('Audit', new Schema({ text: String }));
await Audit.init();
const ENTRY = { text: 'failed login' };

const locker = new Locker(memory({ singleProcess: true }));
const warnings = new Set();
process.on('warning', ({ id }) => warnings.add(id));

async function failBeside(method, task, prepare) {
  let onEnd;
  const ended = new Promise((resolve) => (onEnd = resolve));
  const log = async () => {
    try {
      await task();
      onEnd('resolved');
    } catch (error) {
      onEnd('rejected');
      throw error;
    }
  };

  const call = locker.using('user', { method }, (lease) =>
    fencedTransaction(mongooseTransactions(connection), lease, async (session) => {
      if (prepare) await prepare(session);
      void log();
      // The write then reaches the server before the abort.
      if (prepare) await ended;
      throw new Error('unauthorized');
    }),
  );

  const outcomes = [await call.catch(({ message }) => message), await ended];
  await setImmediate();
  console.log(`${method}: ${[...outcomes, ...warnings].join(', ')}`);
  warnings.clear();
}

async function catchDuplicateKey(session) {
  const [{ _id }] = await Audit.create([ENTRY], { session });
  await Audit.create([{ _id }], { session }).catch(String);
}

const readWithCursor = () => Audit.find().cursor().next();

await failBeside('create()', () => Audit.create(ENTRY));
await failBeside('insertMany()', () => Audit.insertMany([ENTRY]));
await failBeside('bulkWrite()', () => Audit.bulkWrite([{ insertOne: { document: ENTRY } }]));
await failBeside('bulkSave()', () => Audit.bulkSave([new Audit(ENTRY)]));
await failBeside('updateOne()', () => Audit.updateOne({}, ENTRY, { upsert: true }));
await failBeside('a read and a write', () => Audit.findOne().then(() => Audit.create(ENTRY)));
await failBeside('a cursor and a write', () => readWithCursor().then(() => Audit.create(ENTRY)));
await failBeside('an inner transaction', () => connection.transaction((session) => Audit.create([ENTRY], { session })));
await failBeside('after a duplicate key', () => Audit.create(ENTRY), catchDuplicateKey);

console.log(`stored: ${await Audit.countDocuments()}`);
await Promise.all([locker.close(), connection.close()]);
