import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runInThisContext } from 'node:vm';
import type { INestApplication } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import request from 'supertest';
import { DataSource } from 'typeorm';
import { AppModule } from '../src/app.module.js';
import { startWorker } from '../src/start-worker.js';
import { Stock } from '../src/stock/stock.entity.js';

// `strict` does not refuse every unsafe mistake, so these tests fail on the remaining warnings.
// Jest's own `process` is a copy, which receives none.
const realProcess = runInThisContext('process') as NodeJS.Process;
const unsafeWarnings: string[] = [];

function collectUnsafe(warning: Error & { unsafe?: boolean }): void {
  if (warning.unsafe) unsafeWarnings.push(warning.message);
}

realProcess.on('warning', collectUnsafe);
afterAll(async () => {
  await new Promise((resolve) => realProcess.nextTick(resolve));
  realProcess.off('warning', collectUnsafe);
  expect(unsafeWarnings).toEqual([]);
});

describe('POST /orders', () => {
  let folder: string;
  let app: INestApplication;
  let url: string;

  // Each test has a new database with 100 lamps. The locks are in memory, but the transactions are real.
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'shop-'));
    process.env['DATABASE_URL'] = `sqlite:${join(folder, 'shop.db')}`;
    process.env['LOCK_URL'] = 'memory:';
    process.env['PAYMENT_MS'] = '1';
    const module = await Test.createTestingModule({ imports: [AppModule] }).compile();
    app = module.createNestApplication();
    await startWorker(app);
    await app.listen(0, '127.0.0.1');
    url = await app.getUrl();
  });

  afterEach(async () => {
    await app.close();
    await rm(folder, { recursive: true, force: true });
  });

  const order = (requestId: string, buyer: string) =>
    request(url).post('/orders').send({ requestId, buyer, sku: 'lamp' });

  it('sells the last 5 lamps to 20 concurrent buyers', async () => {
    await app.get(DataSource).manager.update(Stock, { sku: 'lamp' }, { remaining: 5 });

    const responses = await Promise.all(Array.from({ length: 20 }, (_, i) => order(`order-${i}`, `buyer-${i}`)));

    expect(responses.filter(({ status }) => status === 201)).toHaveLength(5);
    expect(responses.filter(({ status }) => status === 409)).toHaveLength(15);
  }, 30_000);

  it("confirms a repeated request, but rejects the buyer's second order", async () => {
    await order('first', 'first-buyer').expect(201, { outcome: 'sold' });
    await order('first', 'first-buyer').expect(201, { outcome: 'sold' });
    await order('second', 'first-buyer').expect(409, /one per buyer/);
  });

  it('rejects an invalid order', async () => {
    await order('first', '').expect(400, /buyer must be/);
  });
});
