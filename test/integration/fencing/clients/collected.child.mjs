// Each call starts from a timer of the previous transaction, after a garbage collection. The last one has a stale token.
import { setTimeout as sleep } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { fencedTransaction } from 'nestjs-locked/fencing';
import { memory } from 'nestjs-locked/memory';
import { openClient } from '../../../support/fencing/open-client.mjs';

const CALLS = 20;
const [name, url] = process.argv.slice(2);
const client = await openClient(name, url, 1);
const { transactions } = client;
const locker = new Locker(memory());
const runPlain = (sql) => transactions.transaction(async (tx) => await transactions.query(tx, sql));
// With a short lease, the idle timeout would free a connection that has not rolled back.
const run = (work) => locker.using('key', { lease: '1m' }, (lease) => fencedTransaction(transactions, lease, work));
const ended = [];

function poll() {
  const call = run(async (tx) => {
    ended.push(new WeakRef(tx));
    await client.read(1);
    setTimeout(() => call.then(ended.length < CALLS ? poll : finish));
  });
}

async function finish() {
  await runPlain('UPDATE nestjs_locked_fences SET token = token * 2');
  await sleep(0);
  globalThis.gc();
  const kept = ended.filter((reference) => reference.deref()).length;
  const stale = await run(() => client.write(1, 0)).catch((error) => error.code);
  await runPlain('UPDATE accounts SET balance = 0 WHERE id = 2');
  console.log(JSON.stringify({ kept, stale }));
  await client.close();
}

poll();
