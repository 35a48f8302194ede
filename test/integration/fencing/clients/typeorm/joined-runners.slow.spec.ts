import type { DataSource, EntitySubscriberInterface, QueryRunner } from 'typeorm';
import { jest } from '@jest/globals';
import { fencedTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { createLocker, FencingFixture, FIXTURE_ENGINES, Stock } from '../../../../support/fencing/fencing.fixture.js';

const decline = () => Promise.reject(new Error('declined'));

describe.each(FIXTURE_ENGINES)('a joined query runner on %s', (engine) => {
  let fixture: FencingFixture;
  let source: DataSource;

  const subscribe = (subscriber: EntitySubscriberInterface<Stock>) => source.subscribers.push(subscriber);
  const save = ({ manager }: Pick<QueryRunner, 'manager'>, id: number) => manager.save(Stock, { id, sold: 0 });
  const readIds = async () => (await source.manager.find(Stock, { order: { id: 'ASC' } })).map(({ id }) => id);
  const run = (work: () => Promise<unknown>) =>
    createLocker().using('key', (lease) => fencedTransaction(source, lease, work));
  const runConnected = (work: (runner: QueryRunner) => Promise<unknown>) => run(() => useRunner(work));

  async function useRunner(work: (runner: QueryRunner) => Promise<unknown>): Promise<void> {
    const runner = source.createQueryRunner();
    await runner.connect();
    try {
      await work(runner);
    } finally {
      await runner.release();
    }
  }

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
  }, 120_000);
  beforeEach(async () => {
    source = await fixture.open();
    await source.query('DELETE FROM stock');
  });
  afterEach(() => source.destroy());
  afterAll(() => fixture.stop());

  describe('after connect() alone', () => {
    describe.each<[string, (runner: QueryRunner) => Promise<unknown>]>([
      ['another save()', (runner) => save(runner, 2)],
      ['an insert()', (runner) => runner.manager.insert(Stock, { id: 2, sold: 0 })],
      ["a repository's save()", () => save(source, 2)],
      ["another runner's save()", () => useRunner((other) => save(other, 2))],
    ])('with a save() that overlaps with %s', (_, other) => {
      const saveBoth = (runner: QueryRunner) => Promise.all([save(runner, 1), other(runner)]);

      it('commits both', async () => {
        await runConnected(saveBoth);
        expect(await readIds()).toEqual([1, 2]);
      });

      it('rolls both back', async () => {
        await expect(runConnected((runner) => saveBoth(runner).then(decline))).rejects.toThrow('declined');
        expect(await readIds()).toEqual([]);
      });
    });

    it('removes entities concurrently', async () => {
      const rows = [await save(source, 1), await save(source, 2)];
      await runConnected(({ manager }) => Promise.all(rows.map((row) => manager.getRepository(Stock).remove(row))));
      expect(await readIds()).toEqual([]);
    });

    it("lets a save()'s subscriber read a repository", async () => {
      const seen: number[][] = [];
      subscribe({ afterInsert: async () => seen.push(await readIds()) });
      await runConnected((runner) => save(runner, 1).then(() => save(runner, 2)));
      expect(seen).toEqual([[1], [1, 2]]);
    });

    it('can still roll back a transaction after concurrent saves', async () => {
      await runConnected(async (runner) => {
        await Promise.all([save(runner, 1), save(runner, 2)]);
        expect(runner.isTransactionActive).toBe(false);
        await runner.startTransaction();
        await save(runner, 3);
        await runner.rollbackTransaction();
      });
      expect(await readIds()).toEqual([1, 2]);
    });

    it.each<[string, (runner: QueryRunner) => Promise<unknown>]>([
      ['a subscriber', decline],
      ['the server', (runner) => runner.query('SELECT declined')],
    ])('undoes only a lone save() after a caught error of %s', async (_, fail) => {
      subscribe({ afterInsert: ({ entity, queryRunner }) => (entity.id === 2 ? fail(queryRunner) : undefined) });
      await runConnected(async (runner) => {
        await save(runner, 1);
        await expect(save(runner, 2)).rejects.toThrow('declined');
        await save(runner, 3);
      });
      expect(await readIds()).toEqual([1, 3]);
    });

    it.each<[string, number[], (runner: QueryRunner) => Promise<unknown>]>([
      ['another save()', [1, 2], () => Promise.resolve()],
      ['a read', [1], readIds],
      [
        'a read, and its subscriber has committed a transaction',
        [1],
        (runner) =>
          readIds()
            .then(() => runner.startTransaction())
            .then(() => runner.commitTransaction()),
      ],
    ])('commits nothing if a caught failing save() has overlapped with %s', async (_, ids, step) => {
      subscribe({ afterInsert: ({ queryRunner }) => step(queryRunner).then(decline) });
      const call = runConnected((runner) => Promise.allSettled(ids.map((id) => save(runner, id))));
      await expect(call).rejects.toThrow('save() failed after it had written');
      expect(await readIds()).toEqual([]);
    });

    it.each<[string, (runner: QueryRunner) => Promise<unknown>]>([
      ['a save()', (runner) => save(runner, 1)],
      ['an insert()', (runner) => runner.manager.insert(Stock, { id: 1, sold: 0 })],
    ])('fails the call if rollbackTransaction() cannot undo %s, even if that error is caught', async (_, write) => {
      const call = runConnected((runner) => write(runner).then(() => runner.rollbackTransaction().catch(String)));
      await expect(call).rejects.toThrow('startTransaction()');
      expect(await readIds()).toEqual([]);
    });

    it('rejects rollbackTransaction() after a commit, as TypeORM does, and keeps those writes', async () => {
      await runConnected(async (runner) => {
        await runner.startTransaction();
        await save(runner, 1);
        await runner.commitTransaction();
        await expect(runner.rollbackTransaction()).rejects.toThrow('without a transaction of its own');
      });
      expect(await readIds()).toEqual([1]);
    });

    it('reports the error of an overlapped save() that is not caught', async () => {
      subscribe({ afterInsert: () => readIds().then(decline) });
      await expect(runConnected((runner) => save(runner, 1))).rejects.toThrow('declined');
      expect(await readIds()).toEqual([]);
    });
  });

  describe.each([
    ['commitTransaction', [1]],
    ['rollbackTransaction', []],
  ] as const)('between startTransaction() and %s()', (end, ids) => {
    // On SQLite, TypeORM does not wait for afterQuery.
    const hooks = engine === 'sqlite' ? ['beforeQuery'] : ['beforeQuery', 'afterQuery'];

    it.each(hooks)("lets %s query on its event's runner", async (hook) => {
      const senders: QueryRunner[] = [];
      subscribe({
        async [hook]({ query, queryRunner }: { query: string; queryRunner: QueryRunner }) {
          if (!/SAVEPOINT|^INSERT INTO .stock/.test(query)) return;
          await queryRunner.query('SELECT 1');
          senders.push(queryRunner);
        },
      });
      await runConnected(async (runner) => {
        await runner.startTransaction();
        await save(runner, 1);
        await runner[end]();
        expect(senders.map((sender) => sender === runner)).toEqual([true, true, true]);
      });
      expect(await readIds()).toEqual(ids);
    });

    it.each<[string, () => Promise<unknown>]>([
      ["a repository's read", () => source.getRepository(Stock).count()],
      ["a repository's save()", () => save(source, 2)],
      ["another runner's query", () => useRunner((other) => other.query('SELECT 1'))],
      ["the data source's transaction()", () => source.transaction(readIds)],
    ])('refuses %s although it is awaited, and advises the runner', async (_, query) => {
      const call = runConnected(async (runner) => {
        await runner.startTransaction();
        await save(runner, 1);
        await query();
        await runner[end]();
      });
      await expect(call).rejects.toThrow(/startTransaction\(\).* only through that runner and its `manager`/);
      await expect(call).rejects.not.toThrow('Await them');
      expect(await readIds()).toEqual([]);
    });

    it('allows queries through the runner and its manager, and through a repository afterwards', async () => {
      await runConnected(async (runner) => {
        await runner.startTransaction();
        await runner.manager.transaction((manager) => save({ manager }, 1));
        expect(await runner.query('SELECT id FROM stock')).toEqual([{ id: 1 }]);
        expect(await runner.manager.getRepository(Stock).count()).toBe(1);
        await runner[end]();
        expect(await readIds()).toEqual(ids);
      });
      expect(await readIds()).toEqual(ids);
    });

    it('may be released while its transaction is ending', async () => {
      await runConnected(async (runner) => {
        await runner.startTransaction();
        await save(runner, 1);
        await Promise.all([runner[end](), runner.release()]);
      });
      expect(await readIds()).toEqual(ids);
    });

    it('works behind a Proxy', async () => {
      await runConnected(async (runner) => {
        const traced = new Proxy(runner, {});
        await traced.startTransaction();
        await traced.query('INSERT INTO stock (id, sold) VALUES (1, 0)');
        await traced[end]();
      });
      expect(await readIds()).toEqual(ids);
    });
  });

  it('shows the data of each save() to loggers and query subscribers', async () => {
    const seen: string[] = [];
    const record = (observer: string, sql: string, runner?: QueryRunner): void => {
      if (/^INSERT INTO .stock/.test(sql)) seen.push(`${observer} ${String(runner?.data['user'])}`);
    };
    const logger = source.logger;
    jest.spyOn(logger, 'logQuery').mockImplementation((sql, _, runner) => record('logger', sql, runner));
    source.setOptions({ logger });
    subscribe({ beforeQuery: ({ query, queryRunner }) => record('subscriber', query, queryRunner) });
    await run(() =>
      Promise.all([1, 2].map((id) => source.manager.save(Stock, { id, sold: 0 }, { data: { user: id } }))),
    );
    expect(seen.sort()).toEqual(['logger 1', 'logger 2', 'subscriber 1', 'subscriber 2']);
  });

  it('sends its queries through a wrapper that a subscriber has added at BEGIN', async () => {
    const tagged: string[] = [];
    subscribe({
      afterTransactionStart({ queryRunner }) {
        const send = queryRunner.query.bind(queryRunner);
        queryRunner.query = (sql: string, ...rest: unknown[]) => {
          tagged.push(sql);
          return send(`${sql} /* tag */`, ...(rest as []));
        };
      },
    });
    await run(() => save(source, 1));
    expect(tagged).toContainEqual(expect.stringMatching(/^INSERT INTO .stock/));
    expect(await readIds()).toEqual([1]);
  });

  it('works in a transaction that a task of an earlier one begins with the same lease', async () => {
    const lease = await createLocker().acquire('key');
    const transact = (work: () => Promise<unknown>) => fencedTransaction(source, lease, work);
    let second: Promise<unknown> | undefined;
    const first: Promise<unknown> = transact(() => {
      second = first.then(() => transact(() => save(source, 2)));
      return save(source, 1);
    });
    await first.then(() => second);
    await lease.release();
    expect(await readIds()).toEqual([1, 2]);
  });

  if (engine !== 'sqlite') {
    it('does not make an imitated tracer wrap a pooled connection again at each checkout', async () => {
      const single = await fixture.open({ poolSize: 1 });
      let wrapCount = 0;
      for (let i = 0; i < 3; i++) {
        const runner = single.createQueryRunner();
        const connection = (await runner.connect()) as { query: () => unknown };
        if (!Reflect.has(connection.query, 'isTraced')) {
          connection.query = Object.defineProperty(connection.query.bind(connection), 'isTraced', { value: true });
          wrapCount++;
        }
        await runner.release();
        await createLocker().using('key', (lease) =>
          fencedTransaction(single, lease, (manager) => manager.count(Stock)),
        );
      }
      expect(wrapCount).toBe(1);
    });
  }
});
