// Lets the server close the only connection of a pool during a fenced transaction, and then runs another transaction.
import { setTimeout as sleep } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { fencedTransaction } from 'nestjs-locked/fencing';
import { memory } from 'nestjs-locked/memory';
import { Client } from 'pg';
import { openClient } from '../../../support/fencing/open-client.mjs';

const [name, where, url, adminUrl] = process.argv.slice(2);
setTimeout(() => process.exit(2), 20_000);

const client = await openClient(name, url, 1);
const locker = new Locker(memory({ singleProcess: true }));
const admin = new Client(adminUrl);
await admin.connect();
const sessions = `FROM pg_stat_activity WHERE usename = '${new URL(url).username}'`;
const run = (work) => locker.using('key', (lease) => fencedTransaction(client.transactions, lease, work));
const waitFor = async (condition) => {
  while (!(await admin.query(`SELECT ${condition} AS met`)).rows[0].met) await sleep(10);
};

async function idle(tx) {
  await client.transactions.query(tx, 'UPDATE accounts SET balance = 0 WHERE id = 1');
  await client.transactions.query(tx, 'SET LOCAL idle_in_transaction_session_timeout = 50');
  await waitFor(`NOT EXISTS (SELECT ${sessions})`);
  await client.read(1);
}

async function interruptCheck() {
  await admin.query('BEGIN; LOCK TABLE nestjs_locked_fences');
  const terminate = async () => {
    await waitFor('EXISTS (SELECT FROM pg_locks WHERE NOT granted)');
    await admin.query(`SELECT pg_terminate_backend(pid) ${sessions}; ROLLBACK`);
  };
  await Promise.all([run(() => client.write(1, 0)), terminate()]);
}

await (where === 'in the method' ? run(idle) : interruptCheck()).catch(() => console.log('failed'));
await run(() => client.write(2, 0));
console.log('committed');
process.exit();
