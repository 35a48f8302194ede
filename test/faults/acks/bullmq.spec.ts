import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import { BullModule } from '@nestjs/bullmq';
import type { Type } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { type Job, Queue, Worker } from 'bullmq';
import { LockModule } from 'nestjs-locked';
import { importCode, replacePassage } from '../../package/docs/import-example.js';
import { readCodeBlocks } from '../../support/manual.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { usePostgresStores } from './store.js';

interface Processor {
  processManually(job: Job, token: string): Promise<void>;
}

const open = usePostgresStores();
let redis: Server;

beforeAll(async () => {
  redis = await startServer('redis');
}, 120_000);
afterAll(() => redis.stop());
afterEach(() => jest.restoreAllMocks());

/** Starts the processor of the manual, on a database whose first COMMIT fails. */
async function startExample(stack: AsyncDisposableStack, edit = (code: string) => code) {
  const [code = ''] = await readCodeBlocks('docs/integrations/bullmq.md', 'Update a job after its transaction');
  const { PaymentsProcessor } = await importCode<{ PaymentsProcessor: Type<Processor> }>(edit(code));
  const store = stack.adopt(await open('TypeORM'), async (opened) => {
    await opened.close();
  });
  await store.failNextPayment();

  const connection = { url: redis.url };
  const imports = [
    LockModule.forRoot({ backend: redis.url }),
    BullModule.forRoot({ connection }),
    BullModule.registerQueue({ name: 'payments' }),
  ];
  const module = await Test.createTestingModule({
    imports,
    providers: [PaymentsProcessor, ...(store.providers ?? [])],
  }).compile();
  stack.adopt(await module.init(), (app) => app.close());
  return { store, connection, processor: module.get(PaymentsProcessor) };
}

describe('the example of the BullMQ page, after a failed COMMIT', () => {
  it('has not recorded the step with updateData(), so the next attempt stores the payment', async () => {
    jest.spyOn(console, 'log').mockReturnValue(undefined);
    await using stack = new AsyncDisposableStack();
    const { store, connection } = await startExample(stack);
    const queue = stack.adopt(new Queue('payments', { connection }), (opened) => opened.close());

    const id = randomUUID();
    const job = await queue.add('pay', { id }, { attempts: 2 });
    await pollUntil('the job is completed', () => job.isCompleted());

    expect(await store.listPayments()).toEqual([id]);
    expect(await queue.getJob(job.id!)).toMatchObject({ attemptsMade: 2, data: { id, isStored: true } });
  });

  it('has not called moveToCompleted(), so the job can run again', async () => {
    await using stack = new AsyncDisposableStack();
    const { store, connection, processor } = await startExample(stack);
    const queue = stack.adopt(new Queue('manual', { connection }), (opened) => opened.close());
    const worker = stack.adopt(new Worker('manual', null, { connection }), (opened) => opened.close());

    const id = randomUUID();
    await queue.add('pay', { id });
    const job = await worker.getNextJob('token');
    await expect(processor.processManually(job, 'token')).rejects.toThrow('COMMIT has failed.');
    expect(await job.getState()).toBe('active');

    await processor.processManually(job, 'token');
    expect(await job.getState()).toBe('completed');
    expect(await store.listPayments()).toEqual([id]);
  });
});

it('stores nothing of a failed store() whose error the processor catches, as the BullMQ page advises', async () => {
  jest.spyOn(console, 'log').mockReturnValue(undefined);
  await using stack = new AsyncDisposableStack();
  const { store, connection } = await startExample(stack, (code) => {
    const failing = replacePassage(code, /\[id\],\s+\);/, "$& throw new Error('The second step has failed.');");
    return replacePassage(failing, 'await this.store(job.data.id);', 'try { $& } catch { return "skipped"; }');
  });
  const queue = stack.adopt(new Queue('payments', { connection }), (opened) => opened.close());

  const job = await queue.add('pay', { id: randomUUID() });
  await pollUntil('the job is completed', () => job.isCompleted());

  expect(await queue.getJob(job.id!)).toMatchObject({ returnvalue: 'skipped' });
  expect(await store.listPayments()).toEqual([]);
});
