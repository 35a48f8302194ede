import { AsyncResource } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import type { EntityManager } from '@mikro-orm/postgresql';
import type { Kysely } from 'kysely';
import { fencedTransaction } from 'nestjs-locked/fencing';
import { allowWarnings } from '../../../../support/allow-warnings.js';
import { ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { getClientName, MAJOR_VERSIONS } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { type OpenClient, openClient } from '../../../../support/fencing/open-client.mjs';
import { inTimer } from '../../../../support/fencing/rules/timer.rules.js';
import { Gate } from '../../../../support/gate.js';

/** Only version 7 has `getKysely()`. */
type Manager = EntityManager & { getKysely(options?: object): Kysely<{ accounts: { id: number; balance: number } }> };
type Status = PromiseSettledResult<unknown>['status'];

const EMPTY = 'UPDATE accounts SET balance = 0 WHERE id = 1';

allowWarnings(/failed while one of its writes was still running/);

const decline = () => Promise.reject(new Error('declined'));
const getStatus = (promise: Promise<unknown>): Promise<Status> =>
  promise.then(
    () => 'fulfilled',
    () => 'rejected',
  );

describe.each(ENGINES)('on %s', (engine) => {
  const bank = useBank(engine);

  describe.each(MAJOR_VERSIONS)('a task that outlives a fenced transaction of MikroORM %s', (version) => {
    const locker = createLocker();
    let client: OpenClient;

    const run = <T>(work: (tx: Manager) => Promise<T>) =>
      locker.using('key', (lease) => fencedTransaction(client.transactions, lease, (tx) => work(tx as Manager)));

    async function expectNothingStored(): Promise<void> {
      expect(await run(() => client.read(1))).toBe(100);
    }

    /** Fails a call while a task keeps writing. */
    async function expectRefusedWrite(prepare: (tx: Manager) => () => Promise<unknown>): Promise<void> {
      const keepWriting = async (write: () => Promise<unknown>) => {
        for (let i = 0; i < 100; i++) await write();
      };
      let task!: Promise<Status>;
      const call = run((tx) => {
        task = getStatus(keepWriting(prepare(tx)));
        return decline();
      });
      await expect(call).rejects.toThrow('declined');
      expect(await task).toBe('rejected');
      await expectNothingStored();
    }

    /** Fails a call that has written, just after it has started a task that sends COMMIT. */
    async function expectNoCommit(startTask: (tx: Manager) => Promise<Status>): Promise<void> {
      let task!: Promise<Status>;
      const call = run(async (tx) => {
        await tx.execute(EMPTY);
        task = startTask(tx);
        await decline();
      });
      await expect(call).rejects.toThrow('declined');
      const status = await task;
      // On MariaDB and MySQL, the statement may follow the library's own ROLLBACK, and then succeeds without an effect.
      if (engine === 'postgres') expect(status).toBe('rejected');
    }

    beforeAll(async () => {
      client = await openClient(getClientName(version), bank.url, 1);
    }, 120_000);

    afterAll(() => client.close());

    it.each(['commit', 'rollback'] as const)('is refused and stores nothing if it calls %s()', async (method) => {
      const getters: ((tx: Manager) => Manager | Promise<Manager>)[] = [
        (tx) => tx,
        () => client.transactions.client as Manager,
        (tx) => tx.transactional((savepoint) => savepoint),
      ];
      for (const getManager of getters) {
        for (const end of [() => Promise.resolve(), decline]) {
          const ended = new Gate();
          let task!: Promise<Status[]>;
          const call = run(async (tx) => {
            const em = await getManager(tx);
            task = ended.opened.then(async () => [await getStatus(em[method]()), await getStatus(em.execute(EMPTY))]);
            await end();
          });
          await Promise.allSettled([call]);
          ended.open();
          expect(await task).toEqual(['rejected', 'rejected']);
        }
      }
      await expectNothingStored();
    });

    it('is refused and stores nothing if it calls execute()', async () => {
      await expectRefusedWrite((tx) => () => tx.execute(EMPTY));
    });

    if (version === '7') {
      it.each([
        ['getKysely()', undefined],
        ['getKysely() with options', { convertValues: false }],
      ])('is refused and stores nothing if it calls %s', async (_, options) => {
        await expectRefusedWrite((tx) => {
          const kysely = tx.getKysely<{ accounts: { id: number; balance: number } }>(options);
          return () => kysely.updateTable('accounts').set({ balance: 0 }).where('id', '=', 1).execute();
        });
      });
    }

    it.each([
      ['as the call fails', false],
      ['before ROLLBACK', true],
    ])('stores nothing if it sends COMMIT %s', async (_, isDelayed) => {
      // COMMIT comes from another async context, as it would from an event listener.
      const commit = AsyncResource.bind((tx: Manager) => client.transactions.query(tx, 'COMMIT'));
      await expectNoCommit(async (tx) => {
        const running = tx.execute(engine === 'postgres' ? 'SELECT pg_sleep(0.2)' : 'SELECT sleep(0.2)');
        const committing = isDelayed ? setImmediate().then(() => commit(tx)) : commit(tx);
        const [, { status }] = await Promise.allSettled([running, committing]);
        return status;
      });
      await expectNothingStored();
    });

    it('stores nothing if it sends COMMIT in any microtask', async () => {
      const commit = AsyncResource.bind(async (tx: Manager, microtasks: number) => {
        for (let i = 0; i < microtasks; i++) await Promise.resolve();
        await client.transactions.query(tx, 'COMMIT');
      });
      for (let microtasks = 0; microtasks < 40; microtasks++)
        await expectNoCommit((tx) => getStatus(commit(tx, microtasks)));
      await expectNothingStored();
    });

    it("can flush in a timer after a rollback, without storing the failed method's changes", async () => {
      const em = client.transactions.client as Manager;
      let flushed: Promise<unknown> | undefined;
      const call = run(async () => {
        await client.write(1, 0);
        flushed = inTimer(() => client.write(2, 0).then(() => em.flush()));
        await decline();
      });
      await expect(call).rejects.toThrow('declined');
      await flushed;
      expect(await bank.balances()).toEqual([100, 0, 100]);
    });
  });
});
