import { jest } from '@jest/globals';
import { LockService } from 'nestjs-locked';
import request from 'supertest';
import { DataSource } from 'typeorm';
import { Order } from '../../sample-app/src/orders/order.entity.js';
import { PendingOrdersJob } from '../../sample-app/src/orders/pending-orders.job.js';
import { OrdersService } from '../../sample-app/src/orders/orders.service.js';
import { RETRY_WINDOW_MS } from '../../sample-app/src/orders/payments.service.js';
import { Stock } from '../../sample-app/src/stock/stock.entity.js';
import { fakeRxjsTimeouts, ORDER, TestShop, useDatabaseFile } from '../support/fixtures/shop.fixture.js';
import { pollUntil } from '../support/timing/poll-until.js';

const getFile = useDatabaseFile();

describe("the sample's shop", () => {
  let shop: TestShop;

  beforeEach(async () => {
    shop = await new TestShop().start(`sqlite:${getFile()}`);
  });

  afterEach(() => shop.app.close());

  it('has a migration that matches its entities', async () => {
    expect((await shop.app.get(DataSource).driver.createSchemaBuilder().log()).upQueries).toEqual([]);
  });

  it('charges and announces a repeated request once, even if it bought the last item', async () => {
    await shop.manager.update(Stock, { sku: 'lamp' }, { remaining: 1 });
    await Promise.all([shop.post().expect(201), shop.post().expect(201)]);
    await shop.post({ requestId: 'r2' }).expect(409, /one per buyer/);
    await shop.post({ buyer: 'second-buyer' }).expect(409, /request ID in use/);
    await shop.post({ sku: 'chair' }).expect(409, /request ID in use/);
    await shop.post({ requestId: 'r3', buyer: 'second-buyer' }).expect(409, /sold out/);

    expect(shop.charge).toHaveBeenCalledTimes(1);
    expect(await shop.readState()).toEqual({ left: 0, orders: ['paid'], announced: ['r1'] });
  });

  it('serves other buyers during a payment, and can be sold out until that payment is declined', async () => {
    await shop.manager.update(Stock, { sku: 'lamp' }, { remaining: 2 });
    const endPayment = await shop.beginPayment();
    await shop.post({ requestId: 'r2', buyer: 'second-buyer' }).expect(201);
    await shop.post({ requestId: 'r3', buyer: 'third-buyer' }).expect(409, /sold out/);

    expect((await endPayment('declined')).status).toBe(409);
    await shop.post({ requestId: 'r3', buyer: 'third-buyer' }).expect(201);
    expect(await shop.readState()).toMatchObject({ left: 0, orders: ['declined', 'paid', 'paid'] });
  });

  it('returns the item of a declined payment once, and lets the buyer order again', async () => {
    shop.charge.mockResolvedValueOnce('declined');
    await shop.post().expect(409, /payment declined/);
    await shop.post().expect(409, /payment declined/);
    await shop.post({ requestId: 'r2' }).expect(201);

    expect(await shop.readState()).toEqual({ left: 99, orders: ['declined', 'paid'], announced: ['r2'] });
  });

  it.each([
    ['declined', 100, 409],
    ['paid', 99, 201],
  ] as const)('changes nothing if a stalled holder commits the order as %s during the payment', async (...row) => {
    const [status, left, httpStatus] = row;
    const endPayment = await shop.beginPayment();
    await shop.manager.update(Order, { requestId: 'r1' }, { status });
    await shop.manager.update(Stock, { sku: 'lamp' }, { remaining: left });

    expect((await endPayment(status)).status).toBe(httpStatus);
    expect(await shop.readState()).toEqual({ left, orders: [status], announced: [] });
  });

  it('keeps the item while a payment is unknown, and retries with the same idempotency key', async () => {
    await shop.interrupt();
    await shop.post({ requestId: 'r2' }).expect(409, /one per buyer/);
    expect(await shop.readState()).toEqual({ left: 99, orders: ['pending'], announced: [] });

    await shop.post().expect(201);
    expect(shop.charge.mock.calls.map(([, key]) => key)).toEqual(['r1', 'r1']);
    expect(await shop.readState()).toEqual({ left: 99, orders: ['paid'], announced: ['r1'] });
  });

  it('rolls the stock back if the order cannot be saved', async () => {
    await shop.manager.query(`CREATE TRIGGER refuse BEFORE INSERT ON shop_orders BEGIN SELECT RAISE(ABORT, 'no'); END`);
    await shop.post().expect(503);

    expect(shop.charge).not.toHaveBeenCalled();
    expect(await shop.readState()).toEqual({ left: 100, orders: [], announced: [] });
  });

  it('does not announce a sale whose COMMIT fails', async () => {
    await shop.interrupt();
    const beforeTransactionCommit = () => {
      if (shop.charge.mock.calls.length === 2) throw new Error('No commit.');
    };
    shop.app.get(DataSource).subscribers.push({ beforeTransactionCommit });

    await expect(shop.app.get(OrdersService).place(ORDER)).rejects.toThrow('No commit.');
    expect(await shop.readState()).toEqual({ left: 99, orders: ['pending'], announced: [] });
  });

  it('rejects bad input, and stores nothing', async () => {
    for (const field of Object.keys(ORDER))
      for (const value of [undefined, null, 1, '', 'a b', 'a\n', 'a'.repeat(65), ['a'], {}])
        await shop.post({ [field]: value }).expect(400, new RegExp(`${field} must be`));
    for (const body of [undefined, '[]', JSON.stringify([ORDER]), 'null', '{'])
      await request(shop.url).post('/orders').type('json').send(body).expect(400);
    await shop.post({ sku: 'chair' }).expect(409, /unknown SKU/);

    expect(await shop.readState()).toEqual({ left: 100, orders: [], announced: [] });
    expect(await shop.manager.query('SELECT * FROM nestjs_locked_fences')).toEqual([]);
  });

  it('shows the stock and the status of an order', async () => {
    const endPayment = await shop.beginPayment();
    await shop.get('/stock/lamp').expect(200, { sku: 'lamp', remaining: 99 });
    await shop.get('/orders/r1').expect(200, { requestId: 'r1', sku: 'lamp', status: 'pending' });
    await endPayment('paid');
    await shop.get('/orders/r1').expect(200, { requestId: 'r1', sku: 'lamp', status: 'paid' });

    await shop.get('/stock/chair').expect(404, /unknown SKU/);
    await shop.get('/orders/r2').expect(404, /unknown order/);
    await shop.get('/stock/a%00').expect(400, /sku must be/);
    await shop.get('/orders/a%20b').expect(400, /requestId must be/);
  });

  it('is healthy only while it reaches its database and its lock backend', async () => {
    await shop.get('/health').expect(200, { status: 'ok' });
    jest.spyOn(shop.app.get(LockService), 'ping').mockRejectedValueOnce(new Error('No locks.'));
    await shop.get('/health').expect(503);
    jest.spyOn(shop.app.get(DataSource), 'query').mockRejectedValueOnce(new Error('No database.'));
    await shop.get('/health').expect(503);
    await shop.get('/health').expect(200);
  });

  it('answers a running order during a shutdown, and refuses new ones', async () => {
    const endPayment = await shop.beginPayment();

    const closing = shop.app.close();
    const isRefusing = async () => (await shop.post({ requestId: 'r2', sku: 'chair' })).status === 503;
    await pollUntil('new orders are refused', isRefusing);
    await shop.get('/health').expect(503);

    expect((await endPayment('paid')).status).toBe(201);
    await closing;
    await shop.start(`sqlite:${getFile()}`);
  });

  describe('the job', () => {
    const runJob = () => shop.app.get(LockService).runJob('pending-orders');

    /** Leaves a pending order of each age in ms, as `r1`, `r2` and so on. */
    async function interruptOrders(...ages: number[]): Promise<void> {
      for (const [i, age] of ages.entries()) {
        const requestId = `r${i + 1}`;
        await shop.interrupt({ requestId, buyer: requestId });
        await shop.manager.update(Order, { requestId }, { placedAt: Date.now() - age });
      }
    }

    afterEach(() => void jest.useRealTimers());

    it('finishes pending orders after a restart, except young ones and those that the provider may have forgotten', async () => {
      await interruptOrders(2 * RETRY_WINDOW_MS, 61_000, 61_000, 0);
      await shop.app.close();
      await shop.start(`sqlite:${getFile()}`);

      await runJob();
      expect(await shop.readState()).toMatchObject({ left: 96, orders: ['pending', 'paid', 'paid', 'pending'] });
    });

    it('starts no payment once the shutdown has begun', async () => {
      await interruptOrders(61_000);
      shop.app.get(PendingOrdersJob).onModuleDestroy();

      await runJob();
      expect(await shop.readState()).toMatchObject({ orders: ['pending'] });
    });

    it('finishes the other orders while one payment hangs, and ends without it', async () => {
      await interruptOrders(61_000, 61_000, 61_000);
      fakeRxjsTimeouts();
      const held = shop.holdNextPayment();
      const job = runJob();
      const endPayment = await held;
      await pollUntil('the other orders are paid', async () => shop.announced.length === 2);

      jest.advanceTimersByTime(30_000);
      await job;
      expect(shop.announced).toHaveLength(2);

      endPayment('paid');
      await pollUntil('the last order is paid', async () => shop.announced.length === 3);
    });
  });
});
