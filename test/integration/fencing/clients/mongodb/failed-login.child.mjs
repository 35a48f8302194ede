// A method starts an audit write, does not await it, and throws. Prints the warnings and what was stored.
import { Mongoose, Schema } from 'mongoose';
import { Locker, memory } from 'nestjs-locked';
import { fencedTransaction, mongooseTransactions } from 'nestjs-locked/fencing';

const [url, dbName, option] = process.argv.slice(2);
const mongoose = new Mongoose({ transactionAsyncLocalStorage: option === 'true' });
const connection = await mongoose.createConnection(url, { dbName }).asPromise();
const Audit = connection.model('Audit', new Schema({ text: String }));
await Audit.init();

const locks = new Locker(memory({ singleProcess: true }));
const warned = new Promise((resolve) => process.once('warning', resolve));

async function logIn() {
  void Audit.create({ text: 'failed login' });
  throw new Error('unauthorized');
}

await locks
  .using('user', (lease) => fencedTransaction(mongooseTransactions(connection), lease, logIn))
  .catch((error) => console.log(`call: ${error.message}`));
await warned;
console.log(`stored: ${await Audit.countDocuments()}`);
await Promise.all([locks.close(), connection.close()]);
