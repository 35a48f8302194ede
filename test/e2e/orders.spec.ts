import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import type { INestApplication } from '@nestjs/common';
import { EventEmitter2 } from '@nestjs/event-emitter';
import { Test } from '@nestjs/testing';
import { LockService } from 'nestjs-locked';
import request from 'supertest';
import { DataSource } from 'typeorm';
import { AppModule } from '../../sample-app/src/app.module.js';
import { Order } from '../../sample-app/src/orders/order.entity.js';
import { ORDER_SOLD, OrdersService } from '../../sample-app/src/orders/orders.service.js';
import { PaymentsService, RETRY_WINDOW_MS } from '../../sample-app/src/orders/payments.service.js';
import { PendingOrdersJob } from '../../sample-app/src/orders/pending-orders.job.js';
import { startWorker } from '../../sample-app/src/start-worker.js';
import { Stock } from '../../sample-app/src/stock/stock.entity.js';
import { pollUntil } from '../support/timing/poll-until.js';

const ORDER = { requestId: 'r1', buyer: 'first-buyer', sku: 'lamp' };

describe("the sample's orders", () => {
  let folder: string;
  let app: INestApplication;
  let url: string;
  let announced: string[];
  const charge = jest.fn<PaymentsService['charge']>();

  /** Leaves out the job by default, because its timer would finish pending orders during a test. */
  async function start({ withJob = false } = {}): Promise<void> {
    const builder = Test.createTestingModule({ imports: [AppModule] });
    builder.overrideProvider(PaymentsService).useValue({ charge });
    if (!withJob) builder.overrideProvider(PendingOrdersJob).useValue({});
    app = (await builder.compile()).createNestApplication({ logger: false });
    await startWorker(app);
    await app.listen(0, '127.0.0.1');
    url = await app.getUrl();
    app.get(EventEmitter2).on(ORDER_SOLD, ({ requestId }: Order) => announced.push(requestId));
  }

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'orders-spec-'));
    process.env['DATABASE_URL'] = `sqlite:${join(folder, 'shop.db')}`;
    process.env['LOCK_URL'] = 'memory:';
    announced = [];
    charge.mockReset().mockResolvedValue('paid');
    await start();
  });

  afterEach(async () => {
    await app.close();
    await rm(folder, { recursive: true, force: true });
  });

  const manager = () => app.get(DataSource).manager;
  const post = (changes: object = {}) =>
    request(url)
      .post('/orders')
      .send({ ...ORDER, ...changes });
  const readState = async () => ({
    left: (await manager().findOneByOrFail(Stock, { sku: 'lamp' })).remaining,
    orders: (await manager().find(Order, { order: { requestId: 'ASC' } })).map(({ status }) => status),
    announced,
  });
  const interrupt = async (changes?: object) => {
    charge.mockRejectedValueOnce(new Error('The reply was lost.'));
    await post(changes).expect(503);
  };

  it('has a migration that matches its entities', async () => {
    expect((await app.get(DataSource).driver.createSchemaBuilder().log()).upQueries).toEqual([]);
  });

  it('charges and announces a repeated request once, even if it bought the last item', async () => {
    await manager().update(Stock, { sku: 'lamp' }, { remaining: 1 });
    await Promise.all([post().expect(201), post().expect(201)]);
    await post({ requestId: 'r2' }).expect(409, /one per buyer/);
    await post({ buyer: 'second-buyer' }).expect(409, /request ID in use/);
    await post({ requestId: 'r3', buyer: 'second-buyer' }).expect(409, /sold out/);

    expect(charge).toHaveBeenCalledTimes(1);
    expect(await readState()).toEqual({ left: 0, orders: ['paid'], announced: ['r1'] });
  });

  it('returns the item of a declined payment once, and lets the buyer order again', async () => {
    charge.mockResolvedValueOnce('declined');
    await post().expect(409, /payment declined/);
    await post().expect(409, /payment declined/);
    await post({ requestId: 'r2' }).expect(201);

    expect(await readState()).toEqual({ left: 99, orders: ['declined', 'paid'], announced: ['r2'] });
  });

  it('keeps the item while a payment is unknown, and retries with the same idempotency key', async () => {
    await interrupt();
    await post({ requestId: 'r2' }).expect(409, /one per buyer/);
    expect(await readState()).toEqual({ left: 99, orders: ['pending'], announced: [] });

    await post().expect(201);
    expect(charge.mock.calls.map(([, key]) => key)).toEqual(['r1', 'r1']);
    expect(await readState()).toEqual({ left: 99, orders: ['paid'], announced: ['r1'] });
  });

  it('finishes pending orders after a restart, except those that the provider may have forgotten', async () => {
    for (const requestId of ['r1', 'r2', 'r3']) await interrupt({ requestId, buyer: requestId });
    await manager().update(Order, { requestId: 'r1' }, { placedAt: Date.now() - 2 * RETRY_WINDOW_MS });
    await app.close();
    await start({ withJob: true });

    await app.get(LockService).runJob('pending-orders');
    expect(await readState()).toMatchObject({ left: 97, orders: ['pending', 'paid', 'paid'] });
  });

  it('rolls the stock back if the order cannot be saved', async () => {
    await manager().query(`CREATE TRIGGER refuse BEFORE INSERT ON shop_orders BEGIN SELECT RAISE(ABORT, 'no'); END`);
    await post().expect(503);

    expect(charge).not.toHaveBeenCalled();
    expect(await readState()).toEqual({ left: 100, orders: [], announced: [] });
  });

  it('does not announce a sale whose COMMIT fails', async () => {
    await interrupt();
    const beforeTransactionCommit = () => {
      if (charge.mock.calls.length === 2) throw new Error('No commit.');
    };
    app.get(DataSource).subscribers.push({ beforeTransactionCommit });

    await expect(app.get(OrdersService).place(ORDER)).rejects.toThrow('No commit.');
    expect(await readState()).toEqual({ left: 99, orders: ['pending'], announced: [] });
  });

  it('rejects bad input, and stores nothing', async () => {
    for (const field of Object.keys(ORDER))
      for (const value of [undefined, null, 1, '', 'a b', 'a\n', 'a'.repeat(65), ['a'], {}])
        await post({ [field]: value }).expect(400, new RegExp(`${field} must be`));
    for (const body of [undefined, '[]', JSON.stringify([ORDER]), 'null', '{'])
      await request(url).post('/orders').type('json').send(body).expect(400);
    await post({ sku: 'chair' }).expect(409, /unknown SKU/);

    expect(await readState()).toEqual({ left: 100, orders: [], announced: [] });
    expect(await manager().query('SELECT * FROM nestjs_locked_fences')).toEqual([]);
  });

  it('answers a running order during a shutdown, and refuses new ones', async () => {
    let pay: ((status: 'paid') => void) | undefined;
    charge.mockImplementationOnce(() => new Promise((resolve) => (pay = resolve)));
    const running = post().then(({ status }) => status);
    await pollUntil('the payment has started', async () => pay !== undefined);

    const closing = app.close();
    const isRefusing = async () => (await post({ requestId: 'r2', sku: 'chair' })).status === 503;
    await pollUntil('new orders are refused', isRefusing);
    pay?.('paid');

    expect(await running).toBe(201);
    await closing;
    await start();
  });
});
