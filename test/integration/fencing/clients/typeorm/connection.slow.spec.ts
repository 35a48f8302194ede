import { once, type EventEmitter } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import { fencedTransaction, plainTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { detached } from '../../../../../lib/core/index.js';
import { createEngineAdapter } from '../../../../../lib/fencing/clients/typeorm/engine.adapter.js';
import {
  createLocker,
  createStock,
  FencingFixture,
  readFences,
  readSold,
  sell,
} from '../../../../support/fencing/fencing.fixture.js';
import { Gate } from '../../../../support/gate.js';

type Work = (manager: EntityManager) => Promise<unknown>;

let fixture: FencingFixture;
let observer: DataSource;
let id: number;
let otherId: number;

function useServer(engine: 'postgres' | 'mariadb', config: Record<string, string> = {}): void {
  beforeAll(async () => {
    fixture = await FencingFixture.start(engine, { config });
    observer = await fixture.open();
  }, 120_000);
  beforeEach(async () => {
    [{ id }, { id: otherId }] = [await createStock(observer), await createStock(observer)];
  });
  afterAll(() => fixture.stop());
}

function run(dataSource: DataSource, work: Work, options = {}): Promise<unknown> {
  return createLocker().using(`stock:${id}`, (lease) => fencedTransaction(dataSource, lease, options, work));
}

/** Sells one unit, catches a lock wait timeout, and sells another. */
async function sellAroundTimeout(send: 'query' | 'stream'): Promise<void> {
  const sql = `SELECT 1 FROM stock WHERE id = ${otherId} FOR UPDATE NOWAIT`;
  await observer.transaction(async (rival) => {
    await sell(otherId)(rival);
    const work: Work = async (manager) => {
      await sell(id)(manager);
      const blocked = send === 'query' ? manager.query(sql) : (await manager.queryRunner!.stream(sql)).toArray();
      const [timeout] = await Promise.allSettled([blocked, sell(id)(manager)]);
      expect(timeout).toMatchObject({ reason: { errno: 1205 } });
    };
    // A joined transaction refuses a query behind an open stream.
    await run(observer, work, { joinRepositories: send === 'query' });
  });
}

describe.each(['postgres', 'mariadb'] as const)("the connection of TypeORM's transaction on %s", (engine) => {
  useServer(engine);

  it('is closed by destroy(), and neither a fenced nor a plain transaction stores anything', async () => {
    const dataSource = await fixture.open();
    const [plain, fenced] = [new Gate(), new Gate()];
    const calls = Promise.allSettled([
      dataSource.transaction((manager) => sell(otherId)(manager).then(() => plain.pass())),
      run(dataSource, (manager) => sell(id)(manager).then(() => fenced.pass())),
    ]);
    await Promise.all([plain.entered, fenced.entered]);
    await dataSource.destroy().finally(() => [plain, fenced].forEach((gate) => gate.open()));
    expect(await calls).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }]);
    expect([await readSold(observer, id), await readSold(observer, otherId)]).toEqual([0, 0]);
  });

  it('is closed by a destroy() in the callback, and the data source can start again', async () => {
    const dataSource = await fixture.open();
    const closing = run(dataSource, (manager) => sell(id)(manager).then(() => dataSource.destroy()));
    await expect(closing).rejects.toThrow(/already released|closed state/);
    await run(await dataSource.initialize(), sell(id));
    await dataSource.destroy();
    expect(await readSold(observer, id)).toBe(1);
  });

  it.each([
    ['READ COMMITTED', 1],
    ['REPEATABLE READ', 0],
  ] as const)('has the isolation level %s', async (isolation, seen) => {
    const lease = await createLocker().acquire(`stock:${id}`);
    const rows = await fencedTransaction(observer, lease, { isolation }, async (manager) => {
      const read = () => manager.query<unknown>(`SELECT sold FROM stock WHERE id = ${id}`);
      await read();
      await detached(() => sell(id)(observer.manager));
      return await read();
    });
    expect(rows).toEqual([{ sold: seen }]);
  });

  it.each(['a subscriber', 'a patched runner', 'a subclass of the runner'])(
    'has begun before %s uses it',
    async (user) => {
      const dataSource = await fixture.open();
      const sql = `UPDATE stock SET sold = 1 WHERE id = ${id}`;
      const write = async (runner: QueryRunner): Promise<void> => {
        const connection = (await runner.connect()) as { query(sql: string, done: unknown): void };
        await (user.includes('subclass') ? runner.query(sql) : new Promise((done) => connection.query(sql, done)));
      };
      const runner = dataSource.createQueryRunner();
      const start = runner.startTransaction.bind(runner);
      const patch = { startTransaction: () => start().then(() => write(runner)) };
      if (user === 'a subscriber') dataSource.subscribers.push({ afterTransactionStart: () => write(runner) });
      else if (user === 'a patched runner') Object.assign(runner, patch);
      else Reflect.setPrototypeOf(runner, Object.setPrototypeOf(patch, Reflect.getPrototypeOf(runner)) as object);
      await createEngineAdapter(dataSource);
      jest.spyOn(dataSource, 'createQueryRunner').mockReturnValueOnce(runner);
      const declining = run(dataSource, async (manager) => {
        expect(await manager.query(`SELECT sold FROM stock WHERE id = ${id}`)).toEqual([{ sold: 1 }]);
        throw new Error('declined');
      });
      await expect(declining).rejects.toThrow('declined');
      expect(await readSold(observer, id)).toBe(0);
    },
  );

  if (engine === 'postgres') {
    it('runs the fencing check if a tool replaces the message that begins the transaction', async () => {
      const dataSource = await fixture.open({ poolSize: 1 });
      const client = (await dataSource.transaction(({ queryRunner }) => queryRunner!.connect())) as {
        query(sql: string, values: unknown): unknown;
      };
      const send = client.query.bind(client);
      client.query = (sql, values) => send(sql.startsWith('START') ? 'BEGIN' : sql, values);
      await run(dataSource, sell(id));
      expect(await readFences(observer, `stock:${id}`)).toHaveLength(1);
    });

    const native = (dataSource: DataSource, work: Work) => dataSource.transaction(work);

    it.each([
      ['fenced', 'native', run, native],
      ['plain', 'native', plainTransaction, native],
      ['native', 'fenced', native, run],
    ])('does not pass from a %s to a waiting %s transaction in destroy()', async (_first, _next, first, next) => {
      const dataSource = await fixture.open({ poolSize: 1 });
      const pool = Reflect.get(dataSource.driver, 'master') as { waitingCount: number };
      const gate = new Gate();
      const open = first(dataSource, (manager) => sell(id)(manager).then(() => gate.pass()));
      await gate.entered;
      // An ending pool may never answer this call.
      void Promise.allSettled([next(dataSource, sell(otherId))]);
      while (pool.waitingCount === 0) await setImmediate();
      await dataSource.destroy().finally(() => gate.open());
      await expect(open).rejects.toThrow(/already released/);
      expect(await readSold(observer, id)).toBe(0);
    });
    return;
  }

  it.each(['query', 'stream'] as const)('commits after the lock wait timeout of a %s', async (send) => {
    await sellAroundTimeout(send);
    expect(await readSold(observer, id)).toBe(2);
  });

  it.each(["sql_mode = 'ORACLE'", 'sql_safe_updates = 1', 'idle_write_transaction_timeout = 77'])(
    'commits with %s, and returns to the pool unchanged',
    async (setting) => {
      const dataSource = await fixture.open({ poolSize: 1 });
      await dataSource.query(`SET SESSION ${setting}`);
      const read = () => dataSource.query<unknown>("SHOW VARIABLES WHERE variable_name RLIKE '^(idle|sql|pseudo)_'");
      const before = await read();
      await run(dataSource, sell(id));
      await fencedTransaction(dataSource, await createLocker().acquire([`stock:${id}`, 'second']), sell(id));
      expect([await readSold(observer, id), await read()]).toEqual([2, before]);
    },
  );

  it('is closed after an idle lease length, although the server allows a write transaction longer', async () => {
    const dataSource = await fixture.open({ poolSize: 1 });
    await dataSource.query('SET idle_write_transaction_timeout = 600, idle_readonly_transaction_timeout = 600');
    const idling = createLocker().using(`stock:${id}`, { lease: '2s' }, (lease) =>
      fencedTransaction(dataSource, lease, async ({ queryRunner }) => {
        await once((await queryRunner!.connect()) as EventEmitter, 'error', { signal: AbortSignal.timeout(10_000) });
      }),
    );
    await expect(idling).rejects.toThrow(/closed state|lost/);
  }, 20_000);

  it('returns to the pool after the call, and refuses a stream until then', async () => {
    const dataSource = await fixture.open({ poolSize: 1 });
    const released = jest.fn();
    const runner = (await run(dataSource, ({ queryRunner }) => {
      (Reflect.get(dataSource.driver, 'pool') as EventEmitter).on('release', released);
      return Promise.resolve(queryRunner);
    })) as QueryRunner;
    expect(released).not.toHaveBeenCalled();
    expect(() => runner.stream('SELECT 1')).toThrow(/already released/);
    await dataSource.destroy();
  });

  it('returns before the call ends if the pool lets nobody wait', async () => {
    const dataSource = await fixture.open({ poolSize: 1, extra: { waitForConnections: false } });
    await run(dataSource, sell(id));
    expect(await readSold(dataSource, id)).toBe(1);
  });

  it('is closed before its next use if its session cannot be restored', async () => {
    const dataSource = await fixture.open({ poolSize: 1 });
    const read = () => dataSource.query<unknown>('SELECT @@idle_transaction_timeout');
    const before = await read();
    await run(dataSource, (manager) =>
      sell(id)(manager).then(() => manager.query("SET @nestjs_locked_idle_transaction_timeout = 'x'")),
    );
    expect([await read(), await readSold(observer, id)]).toEqual([before, 1]);
  });
});

describe("TypeORM's fenced transaction with innodb_rollback_on_timeout", () => {
  useServer('mariadb', { innodb_rollback_on_timeout: 'ON' });

  it.each(['query', 'stream'] as const)('fails and stores nothing after the timeout of a %s', async (send) => {
    await expect(sellAroundTimeout(send)).rejects.toMatchObject({ errno: 1205 });
    expect(await readSold(observer, id)).toBe(0);
  });
});
