import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import * as fc from 'fast-check';
import { LockService } from 'nestjs-locked';
import { DataSource } from 'typeorm';
import { Order } from '../../sample-app/src/orders/order.entity.js';
import { OrdersService } from '../../sample-app/src/orders/orders.service.js';
import { ReservationsService } from '../../sample-app/src/orders/reservations.service.js';
import { Stock } from '../../sample-app/src/stock/stock.entity.js';
import { TestShop } from '../support/fixtures/shop.fixture.js';
import { IS_FULL_RUN, propertyRuns } from '../support/rounds.js';
import { startSqlServer } from '../support/servers/sql-server.js';

type Engine = 'sqlite' | 'mariadb' | 'postgres';

/** SQLite and PostgreSQL compare text in the same way. */
const ENGINES: Engine[] = IS_FULL_RUN ? ['sqlite', 'mariadb', 'postgres'] : ['sqlite', 'mariadb'];

async function startDatabase(engine: Engine): Promise<{ adminUrl: string; stop(): Promise<void> }> {
  if (engine !== 'sqlite') return await startSqlServer(engine);
  const folder = await mkdtemp(join(tmpdir(), 'reservations-spec-'));
  return { adminUrl: `sqlite:${join(folder, 'shop.db')}`, stop: () => rm(folder, { recursive: true, force: true }) };
}

describe.each(ENGINES)("the sample's reservations on %s", (engine) => {
  const ignoresCase = engine === 'mariadb';
  let database: Awaited<ReturnType<typeof startDatabase>>;
  let shop: TestShop;

  beforeAll(async () => {
    database = await startDatabase(engine);
    shop = await new TestShop().start(database.adminUrl);
  }, 120_000);

  afterAll(async () => {
    await shop.app.close();
    await database.stop();
  });

  async function reset(remaining = 5): Promise<void> {
    await shop.manager.query('DELETE FROM shop_orders');
    await shop.manager.update(Stock, { sku: 'lamp' }, { remaining });
    shop.charge.mockClear();
  }

  beforeEach(() => reset());

  /** Reserves in one run. A request is `<request ID> <buyer>`, and a reserved order is shown by its request ID. */
  async function reserve(...requests: string[]): Promise<string[]> {
    const items = requests.map((text) => text.split(' ')).map(([requestId = '', buyer = '']) => ({ requestId, buyer }));
    const results = await shop.app.get(ReservationsService).reserve('lamp', items);
    return results.map((result) => (typeof result === 'string' ? result : result.requestId));
  }

  it('answers duplicates within a batch as if the earlier request were stored', async () => {
    await reset(2);
    const results = await reserve('r1 ann', 'r1 ann', 'r1 bob', 'r2 ann', 'r3 bob', 'r4 eve', 'r3 bob');

    expect(results).toEqual(['r1', 'r1', 'request ID in use', 'one per buyer', 'r3', 'sold out', 'r3']);
    expect(await shop.readState()).toMatchObject({ left: 0, orders: ['pending', 'pending'] });
  });

  it.each([
    ['r2 ANN', 'one per buyer', 'r2'],
    ['R1 ann', 'r1', 'one per buyer'],
    ['R1 bob', 'request ID in use', 'R1'],
  ])('compares "%s" with "r1 ann" as the database does', async (request, ifSame, ifDifferent) => {
    const expected = ['r1', ignoresCase ? ifSame : ifDifferent];
    expect(await reserve('r1 ann', request)).toEqual(expected);
    await reset();
    expect([...(await reserve('r1 ann')), ...(await reserve(request))]).toEqual(expected);
  });

  it('gives a batch the same results as its requests one by one', async () => {
    const request = fc.tuple(fc.constantFrom('a', 'A', 'b', 'c', 'd'), fc.constantFrom('x', 'X', 'y', 'z'));
    const run = async (batches: string[][]) => {
      await reset(2);
      await shop.manager.insert(Order, { requestId: 'd', buyer: 'z', sku: 'lamp', status: 'declined', placedAt: 1 });
      const results: string[] = [];
      for (const batch of batches) results.push(...(await reserve(...batch)));
      return { results, state: await shop.readState() };
    };
    await fc.assert(
      fc.property(fc.array(request, { minLength: 2, maxLength: 6 }), async (pairs) => {
        const requests = pairs.map((pair) => pair.join(' '));
        expect(await run([requests])).toEqual(await run(requests.map((one) => [one])));
      }),
      propertyRuns(150),
    );
  }, 120_000);

  it('sells nothing under another spelling of the SKU, which would be another lock', async () => {
    await shop.post({ sku: 'LAMP' }).expect(409, /unknown SKU/);
    await shop.get('/stock/LAMP').expect(404);

    expect(await shop.readState()).toMatchObject({ left: 5, orders: [] });
  });

  it('locks and charges a retry with the request ID of the stored order', async () => {
    await shop.interrupt({ requestId: 'Order-1' });
    const endPayment = await shop.beginPayment({ requestId: ignoresCase ? 'ORDER-1' : 'Order-1' });
    const { locks } = await shop.app.get(LockService).list();

    expect((await endPayment('paid')).status).toBe(201);
    expect(locks.map(({ key }) => key)).toEqual(['shop:order:Order-1']);
    expect(shop.charge.mock.calls.map(([, key]) => key)).toEqual(['Order-1', 'Order-1']);
  });

  it('reserves for the waiting buyers in one transaction', async () => {
    await reset(0);
    const afterTransactionCommit = jest.fn<() => void>();
    const { subscribers } = shop.app.get(DataSource);
    subscribers.push({ afterTransactionCommit });
    const ids = Array.from({ length: 20 }, (_, i) => `r${i}`);
    const place = (id: string) => shop.app.get(OrdersService).place({ requestId: id, buyer: id, sku: 'lamp' });
    // Only the first call can find the key free, and run alone.
    const outcomes = Promise.all(ids.map(place));

    expect(await outcomes).toEqual(ids.map(() => 'sold out'));
    subscribers.pop();
    expect([1, 2]).toContain(afterTransactionCommit.mock.calls.length);
  });
});
