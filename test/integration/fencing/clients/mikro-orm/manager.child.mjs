// Runs fenced transactions on managers of MikroORM in unusual states, and prints what each scenario has observed.
import { setImmediate } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { fencedTransaction, mikroOrmTransactions } from 'nestjs-locked/fencing';
import { memory } from 'nestjs-locked/memory';
import { openClient } from '../../../../support/fencing/open-client.mjs';

const [name, url, ...scenarios] = process.argv.slice(2);
const client = await openClient(name, url, 1);
const orm = client.transactions.client;
const locker = new Locker(memory({ singleProcess: true }));
const run = (work, transactions = client.transactions) =>
  locker.using('key', (lease) => fencedTransaction(transactions, lease, work));
const warnings = [];
process.emitWarning = ({ message }) => warnings.push(message);

const SCENARIOS = {
  /** Each call starts in the async context of the previous one. Counts what is left of the first ten in the 15th. */
  async poller(start = run) {
    const [managers, entities] = [[], []];
    const countAlive = (refs) => refs.slice(0, 10).filter((ref) => ref.deref()).length;
    let resume, next, alive;
    async function poll(tx) {
      managers.push(new WeakRef(tx));
      entities.push(new WeakRef(await client.write(1, managers.length)));
      if (managers.length < 15) {
        next = new Promise((resolve) => (resume = resolve)).then(() => start(poll));
        return;
      }
      await setImmediate();
      globalThis.gc();
      alive = { managers: countAlive(managers), entities: countAlive(entities) };
    }
    await start(poll);
    while (managers.length < 15) {
      resume();
      await next;
    }
    return alive;
  },

  ownPoller: () => SCENARIOS.poller((work) => orm.fork().transactional(work)),

  /** Whether a fork that is created after the transaction keeps it alive. */
  async laterFork() {
    const [ended, fork] = await run((tx) => tx).then((tx) => [new WeakRef(tx), tx.fork()]);
    await run(() => undefined);
    await setImmediate();
    globalThis.gc();
    return { isAlive: ended.deref() !== undefined, accounts: await fork.count('Account') };
  },

  /** Counts how often a commit looks at an entity that only the request has. */
  async unrelated() {
    const { constructor: Account } = await run(() => client.write(1, 1));
    const request = orm.fork();
    const other = request.getReference(Account, 2);
    const state = other.__helper;
    let reads = 0;
    Object.defineProperty(other, '__helper', { get: () => ++reads && state });
    await run((tx) => tx.findOneOrFail(Account, 1), mikroOrmTransactions(request));
    return reads;
  },

  async aborted() {
    const outcomes = [];
    for (const end of [() => undefined, (tx) => tx.execute('SELECT 1')]) {
      const controller = new AbortController();
      const work = async (tx) => {
        await tx.execute('UPDATE accounts SET balance = balance + 1');
        controller.abort();
        await end(tx);
      };
      const [call] = await Promise.allSettled([
        run(work, mikroOrmTransactions(orm.fork({ signal: controller.signal }))),
      ]);
      const [write] = await Promise.allSettled([orm.fork().execute('UPDATE accounts SET balance = balance + 10')]);
      outcomes.push([call.status, write.status]);
    }
    return { outcomes, rows: await orm.fork().execute('SELECT balance FROM accounts') };
  },

  /** Imitates a version that has renamed a member of an entity's state, and one of the transaction. */
  async renamed() {
    const hideState = async (tx) => {
      const { __helper: state } = await client.write(1, 100);
      tx.getEventManager().registerSubscriber({ afterTransactionCommit: () => delete state.__originalEntityData });
    };
    const request = orm.fork({ cloneEventManager: true });
    const afterTransactionStart = ({ transaction }) => {
      delete transaction.isCompleted;
      const prototype = Object.getPrototypeOf(transaction);
      Object.setPrototypeOf(
        transaction,
        new Proxy(prototype, {
          has: (_, key) => key !== 'isCommitted' && key in prototype,
          get: (_, key, self) => (key === 'isCommitted' ? undefined : Reflect.get(prototype, key, self)),
        }),
      );
    };
    request.getEventManager().registerSubscriber({ afterTransactionStart });
    for (let i = 0; i < 2; i++) {
      await run(hideState);
      await run(() => undefined, mikroOrmTransactions(request));
    }
    return warnings.filter((message) => message.includes('MikroORM'));
  },
};

const results = {};
for (const scenario of scenarios) {
  await orm.fork().execute('DELETE FROM accounts');
  await orm.fork().execute('INSERT INTO accounts VALUES (1, 100)');
  results[scenario] = await SCENARIOS[scenario]().catch(String);
}
console.log(JSON.stringify(results));
await client.close();
