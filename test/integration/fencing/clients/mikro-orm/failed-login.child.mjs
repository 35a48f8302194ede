// Fails calls that have started an audit write without awaiting it, in a process without a listener for unhandled
// rejections, unlike that of Jest. Prints the outcome and the warnings of each task.
import { setImmediate } from 'node:timers/promises';
import { Locker, memory } from 'nestjs-locked';
import { fencedTransaction } from 'nestjs-locked/fencing';
import { openClient } from '../../../../support/fencing/open-client.mjs';

const [name, url] = process.argv.slice(2);
const { transactions, close } = await openClient(name, url, 3);
const em = transactions.client;
const [Account] = em.config.get('entities');
const ROW = { id: 4, balance: 0 };

const locker = new Locker(memory({ singleProcess: true }));
const warnings = new Set();
process.on('warning', ({ id }) => id && warnings.add(id));

/** @param pause What the call awaits before it throws. */
async function failBeside(method, task, pause) {
  let onEnd;
  const ended = new Promise((resolve) => (onEnd = resolve));
  const log = async () => {
    try {
      await task(Promise.resolve().then(() => call.catch(String)));
      onEnd('resolved');
    } catch (error) {
      onEnd('rejected');
      throw error;
    }
  };

  const call = locker.using('a', { method }, (lease) =>
    fencedTransaction(transactions, lease, async () => {
      void log();
      if (pause) await pause;
      throw new Error('unauthorized');
    }),
  );

  const outcomes = [await call.catch(({ message }) => message), await ended];
  await setImmediate();
  console.log(`${method}: ${[...outcomes, ...warnings].join(', ')}`);
  warnings.clear();
}

function save(manager) {
  manager.create(Account, ROW);
  return manager.flush();
}

await failBeside('raw SQL', () => em.execute('UPDATE accounts SET balance = 0'));
await failBeside('an insert', () => em.insert(Account, ROW));
await failBeside('a flush', () => save(em));
await failBeside('a read and a flush', () => em.count(Account).then(() => save(em)));
await failBeside('a savepoint', () => em.transactional(save));
await failBeside('a fork', () => save(em.fork()));
await failBeside('a later flush', (ended) => ended.then(() => save(em)));
await failBeside('a later fork', (ended) => ended.then(() => save(em.fork())));
await failBeside('a later savepoint', (ended) => ended.then(() => em.transactional(save)));
await failBeside('a later query builder', (ended) => ended.then(() => em.qb(Account).insert(ROW).execute()));

for (const [name, work] of Object.entries({ writes: save, ends: () => undefined })) {
  let onOpen;
  const opened = new Promise((resolve) => (onOpen = resolve));
  const task = (ended) =>
    em.transactional(async (savepoint) => {
      onOpen();
      await ended;
      await work(savepoint);
    });
  await failBeside(`an open savepoint that ${name} later`, task, opened);
}

await close();
