// Prints the outcome and the balance after each of several fenced transactions on Drizzle and PGlite.
import { once } from 'node:events';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { Locker } from 'nestjs-locked/core';
import { drizzleTransactions, fencedTransaction, fenceTableDdl } from 'nestjs-locked/fencing';
import { memory } from 'nestjs-locked/memory';
import { importFrom } from '../../../support/fencing/open-client.mjs';

// A frozen PGlite blocks the event loop, so only another thread can end the process.
new Worker(`setTimeout(() => process.kill(process.pid, 'SIGKILL'), 60_000)`, { eval: true }).unref();

const db = (await importFrom('clients', 'drizzle-orm/pglite')).drizzle();
await db.execute(fenceTableDdl('postgres'));
await db.execute('CREATE TABLE accounts AS SELECT 100 AS balance');
const locker = new Locker(memory({ singleProcess: true }));

process.removeAllListeners('warning').on('warning', ({ id }) => console.log(id));

async function withdraw(options, afterwards) {
  const work = (lease) =>
    fencedTransaction(drizzleTransactions(db), lease, async (tx) => {
      await tx.execute('UPDATE accounts SET balance = balance - 10');
      await afterwards?.(lease, tx);
    });
  const outcome = await locker.using('key', options, work).then(
    () => 'committed',
    (error) => error.code ?? error.message,
  );
  console.log(outcome, (await db.execute('SELECT balance FROM accounts')).rows[0].balance);
}

// The sleep outlasts the idle timeout that a server would get.
await withdraw({ lease: 2_500, maxHold: 2_500 }, ({ signal }) => Promise.all([once(signal, 'abort'), sleep(3_000)]));
await withdraw({});
await withdraw({}, () => Promise.reject(new Error('declined')));
await withdraw({}, () => db.execute('UPDATE accounts SET balance = 0'));
// Nobody handles the error of the second query, which must not end the process.
await withdraw({}, async (_, tx) => {
  await tx.execute('SELECT 1 / 0').catch(String);
  await new Promise((resolve) => void tx.execute('UPDATE accounts SET balance = 0').finally(resolve));
  throw new Error('aborted');
});
await setImmediate();
await db.execute('UPDATE nestjs_locked_fences SET token = token * 2');
await withdraw({});
await db.$client.close();
