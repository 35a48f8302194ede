// Runs the examples of the RabbitMQ page.
import { randomUUID } from 'node:crypto';
import type { Type } from '@nestjs/common';
import type { RmqOptions } from '@nestjs/microservices';
import { importCode, replacePassage } from '../../package/docs/import-example.js';
import { readCodeBlocks } from '../../support/manual.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import type { DeclareTest } from './concurrent-tests.js';
import { ackedAfter, type StartConsumer } from './consumer.fixture.js';
import type { SqlStore } from './store.js';

const PAGE = 'docs/integrations/rabbitmq.md';

export function declareManualRules(test: DeclareTest, start: StartConsumer, open: () => Promise<SqlStore>): void {
  async function startExample(store: SqlStore, controllerCode: string, transportCode: string) {
    const [controller] = Object.values(await importCode<Record<string, Type>>(controllerCode));
    const { createTransport } = await importCode<{ createTransport(this: void, url: string): Promise<RmqOptions> }>(
      transportCode,
    );
    return await start(store, () => undefined, { controller: controller!, createTransport });
  }

  /** The tests run concurrently, so only one of them can use the queues of the page. */
  const renameQueues = (code: string): string => replacePassage(code, /'payments/g, `'${randomUUID()}`);

  test('stores all payments with the first example, after a failed query in each prefetch slot and a failed COMMIT', async () => {
    const [controller = '', transport = ''] = await readCodeBlocks(PAGE, 'Ack in a transaction');
    const store = await open();
    await store.failNextPayment();
    await store.failPaymentQueries(10);
    await using consumer = await startExample(store, controller, transport);

    const ids = 'abcdefghijkl'.split('');
    for (const id of [...ids, 'a']) await consumer.publish({ pattern: 'order.paid', data: { id } });
    await pollUntil('all payments are stored', async () => (await store.listPayments()).length === ids.length, 60_000);
    // Each event has succeeded once, and eleven runs have failed.
    await consumer.waitForOutcomes(13 + 11);

    expect(await consumer.finish()).toEqual(ackedAfter(0));
    expect(await store.listPayments()).toEqual(ids);
  });

  test('dead-letters an event that keeps failing, with a shorter pause in the filter', async () => {
    const [controller = '', transport = ''] = await readCodeBlocks(PAGE, 'Ack in a transaction');
    const quickController = replacePassage(controller, 'timer(5_000)', 'timer(1)');
    await using consumer = await startExample(await open(), quickController, renameQueues(transport));

    await consumer.publish({ pattern: 'order.paid', data: { id: 'invalid' } });
    await consumer.waitForDeadLetter();

    expect(consumer.outcomes).toHaveLength(21);
    expect(await consumer.finish()).toEqual({ runs: 0, queued: 0, deadLettered: 1 });
  });

  test('counts the attempts of an event that is nacked in afterCommit()', async () => {
    const [, transport = ''] = await readCodeBlocks(PAGE, 'Ack in a transaction');
    const [controller = ''] = await readCodeBlocks(PAGE, 'Nack in a transaction');
    const store = await open();
    await using consumer = await startExample(store, controller, renameQueues(transport));

    await consumer.publish({ pattern: 'order.packed', data: { id: 'unpaid' } });
    await consumer.waitForDeadLetter();

    expect(await consumer.finish()).toEqual({ runs: 0, queued: 0, deadLettered: 1 });
    expect(await store.query('SELECT id, count FROM attempt')).toEqual([{ id: 'unpaid', count: 3 }]);
  });
}
