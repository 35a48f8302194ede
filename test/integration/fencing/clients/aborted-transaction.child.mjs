// Catches a duplicate key, and starts a write that nobody awaits, in a process without a listener for unhandled rejections.
import { setImmediate } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { fencedTransaction } from 'nestjs-locked/fencing';
import { memory } from 'nestjs-locked/memory';
import { openClient } from '../../../support/fencing/open-client.mjs';

const [name, url] = process.argv.slice(2);
const DUPLICATE = 'INSERT INTO accounts (id, balance) VALUES (1, 0)';

const locker = new Locker(memory({ singleProcess: true }));
const { transactions, write, query = transactions.query, close } = await openClient(name, url, 2);

process.on('warning', ({ id }) => console.log(`warning: ${id}`));

function afterDuplicate(work) {
  return locker.using('a', (lease) =>
    fencedTransaction(transactions, lease, async (tx) => {
      try {
        await query(tx, DUPLICATE);
      } catch {
        await work();
      }
    }),
  );
}

const audit = async () => await write(2, 0);

// The method outlasts the task, whose write therefore reaches the server.
await afterDuplicate(async () => {
  await new Promise((resolve) => void audit().finally(resolve));
  throw new Error('conflict');
}).catch(({ message }) => console.log(`call: ${message}`));
await setImmediate();

// The write now races with the rollback.
let task;
await afterDuplicate(() => {
  task = new Promise((resolve) => void audit().finally(resolve));
  throw new Error('conflict');
}).catch(String);
await task;
await setImmediate();

const awaited = afterDuplicate(audit);
console.log(
  `The process lives, and an awaited write fails with ${await awaited.catch((error) => error.constructor.name)}`,
);
await close();
// Nobody handles the error of this call.
void awaited.then(String);
