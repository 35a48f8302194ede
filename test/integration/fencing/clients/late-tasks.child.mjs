// Leaves the writes of failed calls unawaited, in a process without a listener for unhandled rejections, unlike that of Jest.
import { setImmediate } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { fencedTransaction } from 'nestjs-locked/fencing';
import { memory } from 'nestjs-locked/memory';
import { openClient } from '../../../support/fencing/open-client.mjs';

const [name, url] = process.argv.slice(2);
const WRITE = 'UPDATE accounts SET balance = 0 WHERE id = 1';

const locker = new Locker(memory({ singleProcess: true }));
const { transactions, write, writeInjected, query = transactions.query, close } = await openClient(name, url, 2);

process.on('warning', ({ id }) => console.log(`warning: ${id}`));

async function failBeside(task) {
  let onEnd;
  const ended = new Promise((resolve) => (onEnd = resolve));
  const fail = (tx) => {
    void task(tx, call.catch(String)).finally(onEnd);
    throw new Error('unauthorized');
  };
  const call = locker.using('a', (lease) => fencedTransaction(transactions, lease, fail));
  await Promise.allSettled([call, ended]);
  await setImmediate();
}

for (const send of [() => writeInjected(1, 0), () => write(1, 0), (tx) => query(tx, WRITE)]) {
  await failBeside(async (tx) => await send(tx));
  await failBeside((tx, ended) => ended.then(() => send(tx)));
}

await close();
console.log('The process lives');
