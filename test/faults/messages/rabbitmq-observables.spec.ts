// A `@Locked` handler whose Observable does the work and acks the message.
import { jest } from '@jest/globals';
import { type ClientProxy, ClientProxyFactory, Transport } from '@nestjs/microservices';
import { IS_BEFORE_NESTJS_12 } from '../../support/nestjs-version.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { allProcessed, type ConsumerConfig, OBSERVABLE_FORMS, type Order, orders, TEST_TIMEOUT_MS } from './fleet.js';
import { useRabbitMq } from './rabbitmq.fixture.js';
import { DECLINED, Requests } from './requests.js';

jest.setTimeout(TEST_TIMEOUT_MS);
const rabbit = useRabbitMq();
const { test: current, finish } = rabbit;
const EMPTY = { queued: 0, deadLettered: 0 };

/** It pauses after more than the second that the library waits before it settles a refused message. */
const PAUSING: Order = { id: 0, order: 'busy', workMs: 1_200, pauses: true };
const busy = (count: number, firstId = 0) => orders(count, () => ({ order: 'busy', workMs: 10 }), firstId);

describe.each(firstInQuickRun(OBSERVABLE_FORMS))('RabbitMQ and the Observable of a handler: %s', (observable) => {
  describe.each(
    firstInQuickRun([
      ['events', false],
      ['requests', true],
    ]),
  )('%s with manual ack', (_name, isRequest) => {
    let client: ClientProxy;
    let requests: Requests;

    beforeEach(() => {
      client = ClientProxyFactory.create({ transport: Transport.RMQ, options: rabbit.transportOptions() });
      requests = new Requests(client, 'paid');
    });
    afterEach(async () => {
      await client.close();
    });

    const start = (count: number, config: Partial<ConsumerConfig> = {}) =>
      current.fleet.start(rabbit.consumer({ observable, isRequest, lock: { wait: '1m' }, ...config }), count);

    async function send(messages: readonly Order[]): Promise<void> {
      if (isRequest) requests.send(messages);
      else await rabbit.send(messages);
    }

    /** Events have no replies. */
    const expectReplies = (replies: Record<number, unknown>) => requests.expectReplies(isRequest ? replies : {});

    it('runs each handler and its Observable without another message in between', async () => {
      const { fleet } = current;
      const messages = busy(20);
      await start(2);
      await fleet.locks.using('order:busy', async () => {
        await send(messages);
        await fleet.waitFor('received', 20);
      });
      await expectReplies(Object.fromEntries(messages.map(({ id }) => [id, id])));
      await fleet.waitFor('processed', 20);
      expect(await finish()).toEqual({ ...allProcessed(20), ...EMPTY });
      expect(fleet.get('warning')).toEqual([]);
    });

    it('neither acks nor replies during the Observable, so a crash loses nothing', async () => {
      const { fleet } = current;
      await start(1, { module: { lease: '5s' } });
      await send([PAUSING]);
      await fleet.waitFor('paused', 1);
      await fleet.stop('SIGKILL');
      expect(await finish()).toEqual({ ...allProcessed(0), queued: 1, deadLettered: 0 });
      await expectReplies({});

      await start(1);
      fleet.resume();
      await expectReplies({ 0: 0 });
      await fleet.waitFor('processed', 1);
      expect(await finish()).toEqual({ ...allProcessed(1), ...EMPTY });
    });

    it('frees the key and leaves the message unacked if the Observable fails', async () => {
      const { fleet } = current;
      await start(1);
      await send([{ id: 0, order: 'busy', workMs: 10, failsOnce: true }, ...busy(2, 1)]);
      await expectReplies({ 0: DECLINED, 1: 1, 2: 2 });
      await Promise.all([fleet.waitFor('failed', 1), fleet.waitFor('processed', 2)]);
      expect(await finish()).toEqual({ ...allProcessed(2), queued: 1, deadLettered: 0 });
    });

    it('lets the Observable end during a graceful shutdown', async () => {
      const { fleet } = current;
      await start(1, { options: { gracefulShutdown: true, gracePeriod: TEST_TIMEOUT_MS } });
      await send([PAUSING]);
      await fleet.waitFor('paused', 1);
      const finished = finish();
      await rabbit.waitForNoConsumer();
      expect(await fleet.locks.tryAcquire('order:busy')).toBeUndefined();
      fleet.resume();
      // NestJS 11 has no `gracefulShutdown`. It closes the channel at once, which returns the message to its queue.
      const outcome = IS_BEFORE_NESTJS_12
        ? { ...allProcessed(0), ...EMPTY, queued: 1 }
        : { ...allProcessed(1), ...EMPTY };
      expect(await finished).toEqual(outcome);
      await expectReplies(IS_BEFORE_NESTJS_12 ? {} : { 0: 0 });
    });
  });

  it('processes the running and the waiting events after SIGTERM, with auto-ack', async () => {
    const { fleet } = current;
    await fleet.start(rabbit.consumer({ observable, options: { noAck: true, prefetchCount: 0 } }), 1);
    await rabbit.send([PAUSING, ...busy(9, 1)]);
    await Promise.all([fleet.waitFor('paused', 1), fleet.waitFor('received', 10)]);
    const finished = finish();
    await rabbit.waitForNoConsumer();
    fleet.resume();
    expect(await finished).toEqual({ ...allProcessed(10), ...EMPTY });
  });
});
