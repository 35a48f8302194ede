// A `@Locked` handler whose Observable does the work.
import { jest } from '@jest/globals';
import { ClientKafka } from '@nestjs/microservices';
import { logLevel, Partitioners } from 'kafkajs';
import { allProcessed, type ConsumerConfig, OBSERVABLE_FORMS, type Order, orders, TEST_TIMEOUT_MS } from './fleet.js';
import { useKafka } from './kafka.fixture.js';
import { DECLINED, Requests } from './requests.js';

jest.setTimeout(TEST_TIMEOUT_MS);
const kafka = useKafka();
const { current, getCommitted, finish } = kafka;

/** Before it pauses, a consumer that had not waited for the Observable would have had time to commit. */
const PAUSING: Order = { id: 0, order: 'busy', workMs: 1_000, pauses: true };

async function connectClient(): Promise<ClientKafka> {
  await kafka.createTopic(`${current.name}.reply`);
  const client = new ClientKafka({
    client: { brokers: [kafka.getUrl()], logLevel: logLevel.NOTHING },
    consumer: { groupId: `${current.name}-replies`, maxWaitTimeInMs: 200 },
    producer: { createPartitioner: Partitioners.DefaultPartitioner },
    subscribe: { fromBeginning: true },
  });
  client.subscribeToResponseOf(current.name);
  await client.connect();
  return client;
}

describe.each(OBSERVABLE_FORMS)('Kafka and the Observable of a handler: %s', (observable) => {
  describe.each([
    ['events', false],
    ['requests', true],
  ])('%s', (_name, isRequest) => {
    let client: ClientKafka | undefined;
    let requests: Requests | undefined;

    beforeEach(async () => {
      client = isRequest ? await connectClient() : undefined;
      requests = client && new Requests(client, current.name);
    });
    afterEach(() => client?.close());

    const start = (count: number, config: Partial<ConsumerConfig> = {}) =>
      kafka.start({ observable, isRequest, lock: { wait: '1m' }, ...config }, count);

    async function send(messages: readonly Order[]): Promise<void> {
      if (requests) requests.send(messages, (value) => ({ partition: value.id % 2, value }));
      else await kafka.send(messages);
    }

    it('runs each handler and its Observable without another message in between', async () => {
      const { fleet } = current;
      const messages = orders(20, () => ({ order: 'busy', workMs: 10 }));
      await start(2);
      await fleet.locks.using('order:busy', async () => {
        await send(messages);
        await fleet.waitFor('received', 2);
      });
      await requests?.expectReplies(Object.fromEntries(messages.map(({ id }) => [id, String(id)])));
      expect(await finish(20)).toEqual(allProcessed(20));
      expect(fleet.get('warning')).toEqual([]);
    });

    it('neither commits nor replies during the Observable, so a crash loses nothing', async () => {
      const { fleet } = current;
      await start(1, { module: { lease: '5s' } });
      await send([PAUSING]);
      await fleet.waitFor('paused', 1);
      await fleet.stop('SIGKILL');
      await start(1);
      expect(await getCommitted()).toBe(0);
      await requests?.expectReplies({});

      fleet.resume();
      await requests?.expectReplies({ 0: '0' });
      expect(await finish(1)).toEqual(allProcessed(1));
    });

    it(`frees the key if the Observable fails, and ${isRequest ? 'replies with the error' : 'repeats the event'}`, async () => {
      const { fleet } = current;
      await start(1);
      // Both messages are in one partition.
      await send([
        { id: 0, order: 'busy', workMs: 10, failsOnce: true },
        { id: 2, order: 'busy', workMs: 10 },
      ]);
      await requests?.expectReplies({ 0: DECLINED, 2: '2' });
      expect(await finish(2)).toEqual(allProcessed(isRequest ? 1 : 2));
      expect(fleet.get('failed')).toEqual([{ id: 0 }]);
    });

    it('lets the Observable end during a shutdown, and then commits', async () => {
      const { fleet } = current;
      await start(1);
      await send([PAUSING]);
      await fleet.waitFor('paused', 1);
      expect(await getCommitted()).toBe(0);
      // The consumer receives these in order, and the Observable then works for another second.
      fleet.running[0]!.send('close');
      fleet.resume();
      await fleet.waitFor('closed', 1);
      expect(fleet.outcome()).toEqual(allProcessed(1));
      expect(await getCommitted()).toBe(1);
      await requests?.expectReplies({ 0: '0' });
    });
  });
});
