import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import type { EntityManager, EntitySchema, TransactionEventArgs } from '@mikro-orm/postgresql';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { MYSQL_ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { collectGarbage } from '../../../../support/collect-garbage.js';
import { getClientName, MAJOR_VERSIONS } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import type { OpenClient } from '../../../../support/fencing/open-client.mjs';
import { Gate } from '../../../../support/gate.js';

type Work<T> = (tx: EntityManager) => Promise<T>;

// One database is enough. On MariaDB and MySQL, a transaction also has session settings to restore.
const bank = useBank(MYSQL_ENGINES[0]!);

describe.each(MAJOR_VERSIONS)('a fenced transaction of MikroORM %s', (version) => {
  const warnings = captureWarnings() as string[];
  let client: OpenClient;
  let em: EntityManager;
  let Account: EntitySchema<{ id: number }>;
  let run: <T>(work: Work<T>, manager?: EntityManager) => Promise<T>;

  /** Each call starts in the async context of the previous one. Counts what is left of the first ten in the 15th. */
  async function countRetainedByPoller(start: (work: Work<void>) => Promise<void>): Promise<unknown> {
    const managers: WeakRef<object>[] = [];
    const entities: WeakRef<object>[] = [];
    const countAlive = (refs: WeakRef<object>[]) => refs.slice(0, 10).filter((ref) => ref.deref()).length;
    let pause!: Gate;
    let next!: Promise<void>;
    let alive: unknown;
    async function poll(tx: EntityManager): Promise<void> {
      managers.push(new WeakRef(tx));
      entities.push(new WeakRef((await client.write(1, managers.length)) as object));
      if (managers.length < 15) {
        pause = new Gate();
        next = pause.opened.then(() => start(poll));
        return;
      }
      await setImmediate();
      collectGarbage();
      alive = { managers: countAlive(managers), entities: countAlive(entities) };
    }
    await start(poll);
    while (managers.length < 15) {
      pause.open();
      await next;
    }
    return alive;
  }

  beforeAll(async () => {
    const { Locker } = await import('nestjs-locked/core');
    const { fencedTransaction, mikroOrmTransactions } = await import('nestjs-locked/fencing');
    const { memory } = await import('nestjs-locked/memory');
    const { openClient } = await import('../../../../support/fencing/open-client.mjs');
    client = await openClient(getClientName(version), bank.url, 1);
    em = client.transactions.client as EntityManager;
    Account = em.config.get('entities')[0] as typeof Account;
    const locker = new Locker(memory({ singleProcess: true }), { strict: { allow: ['fencing-missing-internal'] } });
    run = (work, manager) => {
      const transactions: OpenClient['transactions'] = manager ? mikroOrmTransactions(manager) : client.transactions;
      return locker.using('key', (lease) => fencedTransaction(transactions, lease, (tx) => work(tx as EntityManager)));
    };
  }, 120_000);

  beforeEach(() => em.fork().execute('DELETE FROM accounts WHERE id > 1'));

  afterEach(() => expect(warnings).toEqual([]));

  afterAll(async () => {
    await client.close();
    // The library emits each warning once, so the next version imports it again.
    jest.resetModules();
  });

  if (version === '6') {
    it("does not keep a poller's earlier transactions", async () => {
      expect(await countRetainedByPoller(run)).toEqual({ managers: 0, entities: 0 });
    });
  } else {
    // MikroORM 7 links each `TransactionContext` to the previous one. Once this test fails, run the one above on it too.
    it('needs the advice of "Known limits" on pollers, as em.transactional() does', async () => {
      expect(await countRetainedByPoller((work) => em.fork().transactional(work))).toEqual({
        managers: 10,
        entities: 10,
      });
    });

    it("ends and restores its session after the manager's signal is aborted", async () => {
      function abortBefore(end: Work<unknown>): Promise<void> {
        const controller = new AbortController();
        const request = em.fork({ signal: controller.signal });
        return run(async (tx) => {
          await tx.execute('UPDATE accounts SET balance = balance + 1');
          controller.abort();
          await end(tx);
        }, request);
      }
      const deposit = () => em.fork().execute('UPDATE accounts SET balance = balance + 10');

      await abortBefore(() => Promise.resolve());
      await deposit();
      await expect(abortBefore((tx) => tx.execute('SELECT 1'))).rejects.toThrow(/abort/);
      await deposit();

      expect(await bank.balances()).toEqual([121]);
    });
  }

  it('is not kept alive by a later fork', async () => {
    const { ended, fork } = await run(async (tx) => tx).then((tx) => ({ ended: new WeakRef(tx), fork: tx.fork() }));
    await run(() => Promise.resolve());
    await setImmediate();
    collectGarbage();

    expect(ended.deref()).toBeUndefined();
    expect(await fork.count(Account)).toBe(1);
  });

  it("does not scan the request's other entities", async () => {
    await run(() => client.write(1, 1));
    const request = em.fork();
    const other = request.getReference(Account, 2);
    const state: unknown = Reflect.get(other, '__helper');
    const readState = jest.fn(() => state);
    Object.defineProperty(other, '__helper', { get: readState });

    await run((tx) => tx.findOneOrFail(Account, 1), request);

    expect(readState).not.toHaveBeenCalled();
  });

  // Imitates a version that has renamed a member of an entity's state, and one of the transaction.
  it('warns once about each missing internal member', async () => {
    const hideState = async (tx: EntityManager) => {
      const { __helper: state } = (await client.write(1, 100)) as { __helper: { __originalEntityData?: object } };
      tx.getEventManager().registerSubscriber({
        afterTransactionCommit: () => {
          delete state.__originalEntityData;
        },
      });
    };
    const afterTransactionStart = ({ transaction }: TransactionEventArgs) => {
      Reflect.deleteProperty(transaction, 'isCompleted');
      const withoutMember = new Proxy(Object.getPrototypeOf(transaction) as object, {
        has: (prototype, key) => key !== 'isCommitted' && key in prototype,
        get: (prototype, key, self): unknown => (key === 'isCommitted' ? undefined : Reflect.get(prototype, key, self)),
      });
      Object.setPrototypeOf(transaction, withoutMember);
    };
    const request = em.fork({ cloneEventManager: true });
    request.getEventManager().registerSubscriber({ afterTransactionStart });

    for (let i = 0; i < 2; i++) {
      await run(hideState);
      await run(() => Promise.resolve(), request);
    }

    expect(warnings.splice(0)).toEqual([
      expect.stringMatching(/MikroORM.*`__originalEntityData`.*unsafe/),
      expect.stringMatching(/MikroORM.*`is(Completed|Committed)`.*unsafe/),
    ]);
  });
});
