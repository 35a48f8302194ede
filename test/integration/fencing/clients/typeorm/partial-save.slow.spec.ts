import { fencedTransaction } from 'nestjs-locked/typeorm';
import { type DataSource, type EntityManager, EntitySchema } from 'typeorm';
import { createLocker, FencingFixture, FIXTURE_ENGINES } from '../../../../support/fencing/fencing.fixture.js';

interface Order {
  id: number;
  lines: Line[];
}

interface Line {
  id: number;
  quantity: number | null;
  order?: Order;
}

const Orders = new EntitySchema<Order>({
  name: 'Order',
  tableName: 'orders',
  columns: { id: { type: 'int', primary: true } },
  relations: { lines: { type: 'one-to-many', target: 'Line', inverseSide: 'order', cascade: true } },
});
const Lines = new EntitySchema<Line>({
  name: 'Line',
  tableName: 'order_lines',
  columns: { id: { type: 'int', primary: true }, quantity: { type: 'int' } },
  relations: { order: { type: 'many-to-one', target: 'Order', joinColumn: { name: 'order_id' } } },
});

const PARTIAL = { code: 'LOCK_USAGE', message: expect.stringMatching(/^save\(\) failed.*nested transaction/) };

/** A line without a quantity violates NOT NULL, after the order has been inserted. */
const save = (manager: EntityManager, id: number, quantity: number | null) =>
  manager.save(Orders, { id, lines: [{ id, quantity }] });

describe.each(FIXTURE_ENGINES)('a cascading save() that fails in a fenced transaction on %s', (engine) => {
  let fixture: FencingFixture;
  let source: DataSource;

  const run = (work: (manager: EntityManager) => Promise<unknown>, options = {}) =>
    createLocker().using('key', (lease) => fencedTransaction(source, lease, options, work));
  const readIds = async () => (await source.manager.find(Orders, { order: { id: 'ASC' } })).map(({ id }) => id);

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
    await fixture.createTable('CREATE TABLE orders (id int PRIMARY KEY CHECK (id > 0))', 'orders');
    await fixture.createTable(
      'CREATE TABLE order_lines (id int PRIMARY KEY, quantity int NOT NULL, order_id int)',
      'order_lines',
    );
    source = await fixture.open({ entities: [Orders, Lines] });
  }, 120_000);
  beforeEach(async () => {
    source.subscribers.length = 0;
    for (const table of ['order_lines', 'orders']) await source.query(`DELETE FROM ${table}`);
  });
  afterAll(() => fixture.stop());

  describe.each([true, false])('with `joinRepositories: %s`', (joinRepositories) => {
    const runOn = (work: (manager: EntityManager) => Promise<unknown>) =>
      run((manager) => work(joinRepositories ? source.manager : manager), { joinRepositories });

    it('fails the call although its error is caught', async () => {
      const call = runOn((manager) => save(manager, 1, null).catch(String));
      await expect(call).rejects.toMatchObject({ ...PARTIAL, cause: { name: 'QueryFailedError' } });
      expect(await readIds()).toEqual([]);
    });

    it('lets the call commit if a nested transaction has undone it', async () => {
      await runOn(async (manager) => {
        await manager.transaction((nested) => save(nested, 1, null)).catch(String);
        await save(manager, 2, 1);
      });
      expect(await readIds()).toEqual([2]);
    });

    it('fails the call if its error is caught inside a nested transaction', async () => {
      const call = runOn((manager) => manager.transaction((nested) => save(nested, 1, null).catch(String)));
      await expect(call).rejects.toThrow();
      expect(await readIds()).toEqual([]);
    });
  });

  it("fails the call after a subscriber's caught error", async () => {
    source.subscribers.push({ afterInsert: () => Promise.reject(new Error('declined')) });
    await expect(run(() => save(source.manager, 1, 1).catch(String))).rejects.toMatchObject(PARTIAL);
    expect(await readIds()).toEqual([]);
  });

  it('passes its own error on if that is not caught', async () => {
    await expect(run(() => save(source.manager, 1, null))).rejects.toMatchObject({ name: 'QueryFailedError' });
  });

  // On PostgreSQL, any failed statement aborts the transaction.
  if (engine !== 'postgres') {
    it('lets the call commit if the server has rejected its first write', async () => {
      await run(() => save(source.manager, -1, 1).catch(() => save(source.manager, 2, 1)));
      expect(await readIds()).toEqual([2]);
    });
  }
});
