import type { AddressInfo, Server } from 'node:net';
import { jest } from '@jest/globals';
import { Controller, type INestApplication, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { MessagePattern, type MicroserviceOptions, Transport } from '@nestjs/microservices';
import request from 'supertest';
import { GatewayModule } from '../../sample-app/src/gateway/gateway.module.js';
import { WorkerPool } from '../../sample-app/src/gateway/worker-pool.service.js';
import { MAX_OPEN_REQUESTS, PROBE_AFTER_MS } from '../../sample-app/src/gateway/worker.client.js';
import { CHECK_HEALTH, PLACE_ORDER, PROBE } from '../../sample-app/src/messages.js';
import { fakeRxjsTimeouts, ORDER } from '../support/fixtures/shop.fixture.js';
import { freePorts } from '../support/free-ports.js';
import { pollUntil } from '../support/timing/poll-until.js';

/** An imitation of a worker, which answers no order and no probe until it is told to. */
@Controller()
class SlowWorker {
  received = 0;
  probes = 0;
  answer!: (outcome: 'sold') => void;
  private readonly outcome = new Promise((resolve) => (this.answer = resolve));

  @MessagePattern(PLACE_ORDER)
  place(): Promise<unknown> {
    this.received++;
    return this.outcome;
  }

  @MessagePattern(CHECK_HEALTH)
  check(): string {
    return 'ok';
  }

  @MessagePattern(PROBE)
  probe(): Promise<unknown> {
    this.probes++;
    return this.outcome;
  }

  async untilReceived(count: number): Promise<void> {
    await pollUntil(`the worker has ${count} orders`, async () => this.received === count);
  }
}

@Module({ controllers: [SlowWorker] })
class SlowWorkerModule {}

describe("the sample's gateway", () => {
  let gateway: INestApplication;
  let pool: WorkerPool;
  let url: string;
  const cleanups: (() => Promise<void>)[] = [];

  beforeEach(async () => {
    // No timeout passes unless a test advances the time.
    fakeRxjsTimeouts();
    gateway = await NestFactory.create(GatewayModule, { logger: false });
    await gateway.listen(0, '127.0.0.1');
    pool = gateway.get(WorkerPool);
    url = await gateway.getUrl();
  });

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0)) await cleanup();
    await gateway.close();
    jest.useRealTimers();
  });

  async function addWorker(): Promise<SlowWorker> {
    const options = { host: '127.0.0.1', port: 0 };
    const app = await NestFactory.createMicroservice<MicroserviceOptions>(SlowWorkerModule, {
      transport: Transport.TCP,
      options,
      logger: false,
    });
    await app.listen();
    cleanups.push(() => app.close());
    pool.add(options.host, (app.unwrap<Server>().address() as AddressInfo).port);
    return app.get(SlowWorker);
  }

  const post = () => request(url).post('/orders').send(ORDER);
  const sendOrders = (length: number) =>
    Promise.allSettled(Array.from({ length }, () => pool.send(PLACE_ORDER, ORDER)));

  it('refuses at once beyond the capacity of its workers, and stays healthy', async () => {
    const workers = [await addWorker(), await addWorker()];
    const open = sendOrders(2 * MAX_OPEN_REQUESTS);
    for (const worker of workers) await worker.untilReceived(MAX_OPEN_REQUESTS);

    await post().expect(503, /busy/).expect('Retry-After', '1');
    await request(url).get('/health').expect(200);

    workers[1]!.answer('sold');
    await pollUntil('the second worker has room', async () => (await post()).status === 201);
    await post().expect(201);
    await post().expect(201);
    workers[0]!.answer('sold');
    expect((await open).filter(({ status }) => status === 'rejected')).toEqual([]);
    expect(workers[0]!.received).toBe(MAX_OPEN_REQUESTS);
  });

  it('does not send an order again after a timeout', async () => {
    const [slow, other] = [await addWorker(), await addWorker()];
    other.answer('sold');
    const response = Promise.resolve(post());
    await slow.untilReceived(1);
    jest.advanceTimersByTime(20_000);

    expect(await response).toMatchObject({ status: 503, headers: { 'retry-after': '1' } });
    expect([slow.received, other.received]).toEqual([1, 0]);
  });

  it('sends no more orders to a worker that still has those that timed out, until they count as lost', async () => {
    const worker = await addWorker();
    const open = sendOrders(MAX_OPEN_REQUESTS);
    await worker.untilReceived(MAX_OPEN_REQUESTS);
    jest.advanceTimersByTime(20_000);
    await open;
    await post().expect(503, /busy/);

    jest.advanceTimersByTime(100_000);
    const response = Promise.resolve(post());
    await worker.untilReceived(MAX_OPEN_REQUESTS + 1);
    worker.answer('sold');
    expect((await response).status).toBe(201);
  });

  it('refuses at once if one worker is silent and the other is full', async () => {
    const silent = await addWorker();
    const full = await addWorker();
    const stuck = sendOrders(1);
    await silent.untilReceived(1);
    jest.advanceTimersByTime(PROBE_AFTER_MS);
    const open = sendOrders(MAX_OPEN_REQUESTS);
    await full.untilReceived(MAX_OPEN_REQUESTS);

    await post().expect(503, /busy/);
    expect([silent.received, silent.probes]).toEqual([1, 1]);
    for (const worker of [silent, full]) worker.answer('sold');
    await Promise.all([stuck, open]);
  });

  it('does not skip a silent worker if the other is unreachable', async () => {
    const silent = await addWorker();
    const [port] = await freePorts(1);
    pool.add('127.0.0.1', port!);
    const stuck = sendOrders(1);
    await silent.untilReceived(1);
    jest.advanceTimersByTime(PROBE_AFTER_MS);

    const later = sendOrders(2);
    await silent.untilReceived(3);
    silent.answer('sold');
    expect([...(await stuck), ...(await later)]).toEqual(Array(3).fill({ status: 'fulfilled', value: 'sold' }));
  });

  it('does not probe a slow worker that finishes other requests', async () => {
    const worker = await addWorker();
    const slow = sendOrders(1);
    await pool.send(CHECK_HEALTH, {});
    jest.advanceTimersByTime(PROBE_AFTER_MS);

    // A probe would arrive before this request.
    await pool.send(CHECK_HEALTH, {});
    expect(worker.probes).toBe(0);
    worker.answer('sold');
    await slow;
  });

  it('refuses at once while no worker is reachable, and skips an unreachable one', async () => {
    const [port] = await freePorts(1);
    pool.add('127.0.0.1', port!);
    await post()
      .expect(503, /unreachable/)
      .expect('Retry-After', '1');
    await request(url).get('/health').expect(503);

    (await addWorker()).answer('sold');
    await post().expect(201);
    await post().expect(201);
    await request(url).get('/health').expect(200);
  });
});
