// Uses the manager of a fenced transaction of MikroORM too late, and prints the outcome of each scenario.
import { AsyncResource } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { fencedTransaction } from 'nestjs-locked/fencing';
import { memory } from 'nestjs-locked/memory';
import { openClient } from '../../../../support/fencing/open-client.mjs';

const [name, url, ...scenarios] = process.argv.slice(2);
const client = await openClient(name, url, 1);
const orm = client.transactions.client;
const locker = new Locker(memory({ singleProcess: true }));
const run = (work) => locker.using('key', (lease) => fencedTransaction(client.transactions, lease, work));
const decline = () => Promise.reject(new Error('declined'));
const EMPTY = 'UPDATE accounts SET balance = 0 WHERE id = 1';
const SLEEP = url.startsWith('postgres:') ? 'SELECT pg_sleep(0.2)' : 'SELECT sleep(0.2)';

/** Calls `method` and then writes, in a task that outlives the call. Returns the status of both steps. */
async function endLate(method, end, getManager) {
  let resume, task;
  const ended = new Promise((resolve) => (resume = resolve));
  const leaveTask = async (tx) => {
    const em = await getManager(tx);
    task = ended.then(async () => [
      ...(await Promise.allSettled([em[method]()])),
      ...(await Promise.allSettled([em.execute(EMPTY)])),
    ]);
    await end();
  };
  await Promise.allSettled([run(leaveTask)]);
  resume();
  return (await task).map(({ status }) => status);
}

async function endLateEverywhere(method) {
  const statuses = [];
  for (const getManager of [(tx) => tx, () => orm, (tx) => tx.transactional((savepoint) => savepoint)])
    for (const end of [() => undefined, decline]) statuses.push(...(await endLate(method, end, getManager)));
  return [...new Set(statuses)];
}

/** Fails a call while a task keeps writing, until one of its writes is refused. */
async function keepWriting(prepare) {
  let task;
  const leaveTask = (tx) => {
    const write = prepare(tx);
    task = Promise.allSettled([
      (async () => {
        for (let i = 0; i < 100; i++) await write();
      })(),
    ]);
    return decline();
  };
  await Promise.allSettled([run(leaveTask)]);
  return (await task).map(({ status }) => status);
}

/** Fails a call while a query is running, and sends COMMIT from another async context, as an event listener would. */
async function commitFromOutside(delay) {
  const commit = AsyncResource.bind((tx) => client.transactions.query(tx, 'COMMIT'));
  let task;
  const leaveTask = async (tx) => {
    await tx.execute(EMPTY);
    task = Promise.allSettled([tx.execute(SLEEP), delay ? delay().then(() => commit(tx)) : commit(tx)]);
    await decline();
  };
  await Promise.allSettled([run(leaveTask)]);
  return [(await task)[1].status];
}

/** Fails a call while another async context sends COMMIT, once for each microtask in which it could start. */
async function commitInEachMicrotask() {
  const statuses = new Set();
  const commit = AsyncResource.bind(async (tx, microtasks) => {
    for (let i = 0; i < microtasks; i++) await Promise.resolve();
    await client.transactions.query(tx, 'COMMIT');
  });
  for (let microtasks = 0; microtasks < 40; microtasks++) {
    let task;
    const leaveTask = async (tx) => {
      await tx.execute(EMPTY);
      task = Promise.allSettled([commit(tx, microtasks)]);
      await decline();
    };
    await Promise.allSettled([run(leaveTask)]);
    statuses.add((await task)[0].status);
  }
  return [...statuses];
}

const writeWith = (kysely) => () => kysely.updateTable('accounts').set({ balance: 0 }).where('id', '=', 1).execute();

const SCENARIOS = {
  'commit()': () => endLateEverywhere('commit'),
  'rollback()': () => endLateEverywhere('rollback'),
  'execute()': () => keepWriting((tx) => () => tx.execute(EMPTY)),
  'COMMIT as the call fails': () => commitFromOutside(),
  'COMMIT before ROLLBACK': () => commitFromOutside(setImmediate),
  'COMMIT in any microtask': commitInEachMicrotask,
  'getKysely()': () => keepWriting((tx) => writeWith(tx.getKysely())),
  'getKysely() with options': () => keepWriting((tx) => writeWith(tx.getKysely({ convertValues: false }))),
};

const results = {};
for (const scenario of scenarios) {
  await orm.fork().execute('DELETE FROM accounts');
  await orm.fork().execute('INSERT INTO accounts VALUES (1, 100)');
  const statuses = await SCENARIOS[scenario]();
  results[scenario] = { statuses, balance: await run(() => client.read(1)) };
}
console.log(JSON.stringify(results));
await client.close();
