import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { ClientProxyFactory, Transport } from '@nestjs/microservices';
import { firstValueFrom } from 'rxjs';
import { startFailingWorker } from '../../support/gateway/failures.js';
import { getLocalResponses, getResponses, PLATFORMS } from '../../support/gateway/gateway.js';
import {
  IS_BEFORE_NESTJS_12,
  IS_NESTJS_10,
  isNestJs10StartupLine,
  NO_SERVER_LIST,
} from '../../support/nestjs-version.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { firstInQuickRun, IS_FULL_RUN, oneInQuickRun } from '../../support/rounds.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { PAYMENT_PROVIDERS, startEarlyWorker } from './early-worker.js';
import { allProcessed, type ConsumerConfig, orders, TEST_TIMEOUT_MS } from './fleet.js';
import { useRabbitMq } from './rabbitmq.fixture.js';

jest.setTimeout(TEST_TIMEOUT_MS);
const rabbit = useRabbitMq();
const { test: current, consumer, send, finish } = rabbit;
const EMPTY = { queued: 0, deadLettered: 0 };

const busy = (count: number) => orders(count, () => ({ order: 'busy' }));
const free = (count: number) => orders(count, (id) => ({ order: `free-${id}` }), 1_000);

/** NestJS 10 does not list its servers, so the package cannot detect manual ack, and never settles a message. */
function testUndetectedManualAck(): void {
  it('warns at startup on NestJS 10, and keeps events in memory during an outage', async () => {
    const { fleet } = current;
    await fleet.start(consumer(), 1);
    expect(fleet.get('log').map(({ text }) => text)).toContainEqual(expect.stringMatching(NO_SERVER_LIST));
    await fleet.outage(0, () => send(busy(20)).then(() => fleet.waitFor('refused', 1)));
    await fleet.waitFor('processed', 20);
    expect(await finish()).toEqual({ ...allProcessed(20), ...EMPTY });
  });

  it.each([
    ['a busy key', { wait: 0 }, 'busy', 1],
    ["onBusy: 'skip'", { wait: 0, onBusy: 'skip' }, 'busy', 0],
    ['an invalid key', {}, undefined, 1],
  ])('leaves a refused event unacked on NestJS 10: %s', async (_name, lock, order, dropped) => {
    const { fleet } = current;
    await fleet.start(consumer({ lock }), 1);
    await fleet.locks.acquire('order:busy');
    // The second handler outlasts the delay after which the package would settle the first message.
    await send([
      { id: 0, ...(order && { order }) },
      { id: 1, order: 'slow', workMs: 2_000 },
    ]);
    await fleet.waitFor('processed', 1);
    expect(await finish()).toEqual({ ...allProcessed(1), dropped, queued: 1, deadLettered: 0 });
    expect(fleet.get('received')).toHaveLength(2);
  });

  it('runs a waiting event on NestJS 10 although its channel has closed, and the broker keeps it too', async () => {
    const { fleet } = current;
    await fleet.start(consumer(), 1);
    const lease = await fleet.locks.acquire('order:busy');
    // An ack would throw before the consumer reports its work.
    await send([{ id: 0, order: 'busy', ack: 'none' }]);
    await fleet.waitFor('received', 1);
    const finished = finish();
    await rabbit.waitForNoConsumer();
    await lease.release();
    expect(await finished).toEqual({ ...allProcessed(1), queued: 1, deadLettered: 0 });
  });
}

describe('RabbitMQ with manual ack', () => {
  if (IS_NESTJS_10) {
    testUndetectedManualAck();
    return;
  }

  const VARIANTS: Record<string, Partial<ConsumerConfig>> = {
    '@Locked': {},
    '@UseLock': { decorator: '@UseLock' },
    nackOnInternalError: { options: { nackOnInternalError: true } },
  };

  it.each(firstInQuickRun(Object.keys(VARIANTS)))(
    'redelivers the messages of a busy key that fill the prefetch window: %s',
    async (name) => {
      const { fleet } = current;
      await fleet.start(consumer({ ...VARIANTS[name], lock: { wait: '1s' } }));
      await fleet.locks.using('order:busy', async () => {
        await send([...busy(20), ...free(100)]);
        await Promise.all([sleep(2_500), fleet.waitFor('refused', 20)]);
      });
      await fleet.waitFor('processed', 120);
      expect(await finish()).toEqual({ ...allProcessed(120), ...EMPTY });
    },
  );

  it.each(oneInQuickRun(2, Object.keys(VARIANTS)))(
    'redelivers the messages that a backend outage refused: %s',
    async (name) => {
      const { fleet } = current;
      await fleet.start(consumer({ ...VARIANTS[name], lock: { wait: '1s' } }));
      await fleet.outage(4_000, () => send(free(120)));
      await fleet.waitFor('processed', 120);
      expect(await finish()).toEqual({ ...allProcessed(120), ...EMPTY });
      expect(fleet.get('refused')).toContainEqual({ code: 'LOCK_BACKEND' });
    },
  );

  it("acks the messages that onBusy: 'skip' skips", async () => {
    const { fleet } = current;
    await fleet.start(consumer({ lock: { wait: '1s', onBusy: 'skip' } }));
    await fleet.locks.acquire('order:busy');
    await send([...busy(20), ...free(100)]);
    await Promise.all([fleet.waitFor('processed', 100), fleet.waitFor('refused', 20)]);
    // This handler outlasts the delay before the last ack.
    await send([{ id: 100, order: 'slow', workMs: 2_000 }]);
    await fleet.waitFor('processed', 101);
    expect(await finish()).toEqual({ ...allProcessed(101), ...EMPTY });
    expect(fleet.get('received')).toHaveLength(121);
  });

  it.each(oneInQuickRun(1, ['@Locked', '@UseLock'] as const))(
    'redelivers a message that a timeout() interceptor has abandoned: %s',
    async (decorator) => {
      const { fleet } = current;
      await fleet.start(consumer({ decorator, lock: { wait: '1s' }, ownLogic: 'timeout in an interceptor' }), 1);
      await fleet.locks.using('order:busy', async () => {
        await send(busy(15));
        await fleet.waitFor('refused', 10);
      });
      await fleet.waitFor('processed', 15);
      expect(await finish()).toEqual({ ...allProcessed(15), ...EMPTY });
    },
  );

  it.each(firstInQuickRun(['@Locked', '@UseLock'] as const))(
    'dead-letters a message with an invalid key once: %s',
    async (decorator) => {
      const { fleet } = current;
      await fleet.start(consumer({ decorator }));
      const invalid = orders(25, (id) => (id < 20 ? {} : { order: '' }));
      await send([...invalid, ...free(5)]);
      await Promise.all([fleet.waitFor('processed', 5), rabbit.waitForDeadLetters(25)]);
      expect(await finish()).toEqual({ ...allProcessed(5), dropped: 25, queued: 0, deadLettered: 25 });
      expect(fleet.get('received')).toHaveLength(30);
    },
  );

  it('does not run a waiting message after its channel has closed, because the broker redelivers it', async () => {
    const { fleet } = current;
    await fleet.start(consumer(), 1);
    await fleet.locks.using('order:busy', async () => {
      await send(busy(5));
      await fleet.waitFor('received', 5);
      await fleet.stop('SIGTERM');
    });
    expect(fleet.get('refused')).toEqual(Array.from({ length: 5 }, () => ({ code: 'LOCK_ABORTED' })));
    await fleet.start(consumer(), 1);
    await fleet.waitFor('processed', 5);
    expect(await finish()).toEqual({ ...allProcessed(5), ...EMPTY });
  });

  it('ends the waits when a graceful shutdown begins, and does not skip their messages', async () => {
    const { fleet } = current;
    const options = { gracefulShutdown: true, gracePeriod: 2 * TEST_TIMEOUT_MS };
    await fleet.start(consumer({ options, lock: { wait: '10m', onBusy: 'skip' } }), 1);
    await fleet.locks.acquire('order:busy');
    await send(busy(5));
    await fleet.waitFor('received', 5);
    expect(await finish()).toEqual({ ...allProcessed(0), queued: 5, deadLettered: 0 });
    expect(fleet.get('refused')).toEqual(Array.from({ length: 5 }, () => ({ code: 'LOCK_ABORTED' })));
  });

  describe('behind a proxy', () => {
    let proxy: TcpProxy;
    beforeEach(async () => {
      proxy = await TcpProxy.start(rabbit.transportOptions().urls[0]!);
    });
    afterEach(() => proxy.close());

    it("does not wait if the consumer's first messages arrive during a graceful shutdown", async () => {
      const { fleet } = current;
      const options = { urls: [proxy.url], gracefulShutdown: true, gracePeriod: 2 * TEST_TIMEOUT_MS };
      await fleet.start(consumer({ options }), 1);
      await fleet.locks.acquire('order:busy');
      proxy.blackhole('toClient');
      await send(busy(5));
      const finished = finish();
      await rabbit.waitForNoConsumer();
      await proxy.heal();
      expect(await finished).toEqual({ ...allProcessed(0), queued: 5, deadLettered: 0 });
      // NestJS 11 has no `gracefulShutdown`. Its channel is already closing, so the messages never reach the handler.
      expect(fleet.get('refused')).toHaveLength(IS_BEFORE_NESTJS_12 ? 0 : 5);
    });

    it('processes each waiting message once after a reconnection', async () => {
      const { fleet } = current;
      await fleet.start(consumer({ options: { urls: [proxy.url] } }), 1);
      await fleet.locks.using('order:busy', async () => {
        await send(busy(25));
        await fleet.waitFor('received', 10);
        proxy.cut();
        await fleet.waitFor('received', 20);
      });
      await fleet.waitFor('processed', 25);
      expect(await finish()).toEqual({ ...allProcessed(25), ...EMPTY });
    });
  });

  it('does not skip messages during an outage', async () => {
    const { fleet } = current;
    await fleet.start(consumer({ lock: { wait: '500ms', onBusy: 'skip' } }), 1);
    // The consumer ends first: a message whose wait ends just after the recovery finds its key busy, and is skipped.
    await fleet.outage(0, async () => {
      await send(busy(10));
      await fleet.waitFor('refused', 30);
      await fleet.stop('SIGKILL');
    });
    expect(await finish()).toEqual({ ...allProcessed(0), queued: 10, deadLettered: 0 });
  });

  it('does not requeue a message because of a quota', async () => {
    const { fleet } = current;
    await fleet.start(consumer({ module: { quota: { waiting: 1, waitingPerKey: 1 } } }), 1);
    await fleet.locks.using(['order:0', 'order:1'], async () => {
      await send(orders(10, (id) => ({ order: String(id % 2) })));
      await fleet.waitFor('refused', 8);
    });
    await fleet.waitFor('processed', 10);
    expect(await finish()).toEqual({ ...allProcessed(10), ...EMPTY });
    expect(fleet.get('received')).toHaveLength(10);
  });

  if (IS_FULL_RUN) {
    it('keeps a message for longer than the default wait of other calls', async () => {
      const { fleet } = current;
      await fleet.start(consumer(), 1);
      await fleet.locks.using('order:busy', () => send(busy(5)).then(() => sleep(18_000)));
      await fleet.waitFor('processed', 5);
      expect(fleet.get('received')).toHaveLength(5);
    });
  }

  if (IS_FULL_RUN) {
    it('warns when a quorum queue has counted 10 deliveries of a message', async () => {
      const { fleet } = current;
      const isWarning = ({ text }: { text: string }) => text.includes('returned to RabbitMQ 10 times or more');
      await fleet.start(consumer({ options: await rabbit.useQuorumQueue(20), lock: { wait: 0 } }), 1);
      await fleet.locks.using('order:busy', async () => {
        await send(busy(1));
        await fleet.waitUntil('a warning', () => fleet.get('log').some(isWarning) || fleet.get('received').length > 15);
      });
      expect(fleet.get('log').filter(isWarning)).toHaveLength(1);
      expect(fleet.get('received').length).toBeGreaterThan(10);
    });
  }

  it('frees the key of a handler that hangs after `maxHold`, but not its prefetch slot', async () => {
    const { fleet } = current;
    await fleet.start(consumer({ lock: { maxHold: '500ms' }, options: { prefetchCount: 1 } }), 1);
    await send([{ id: 0, order: 'hung', workMs: TEST_TIMEOUT_MS }, ...free(1)]);
    await fleet.waitUntil('the loss', () => fleet.get('log').some(({ text }) => text.includes('reason: maxHold')));
    await fleet.locks.using('order:hung', () => sleep(1_000));
    expect(fleet.get('received')).toEqual([{ id: 0 }]);

    expect(await finish()).toMatchObject({ processed: 0, queued: 2 });
  });

  it('redelivers a refused event that has a reply address, although its handler has @MessagePattern', async () => {
    const { fleet } = current;
    await fleet.start(consumer({ isRequest: true, lock: { wait: 0 } }), 1);
    await fleet.locks.using('order:busy', async () => {
      await send(busy(1), { replyTo: 'replies' });
      await fleet.waitFor('refused', 1);
    });
    await fleet.waitFor('processed', 1);
    expect(await finish()).toEqual({ ...allProcessed(1), ...EMPTY });
  });

  it('replies to a request with the lock error, and acks it', async () => {
    const { fleet } = current;
    await fleet.start(consumer({ isRequest: true, lock: { wait: 0 }, options: { prefetchCount: 1 } }), 1);
    await fleet.locks.acquire('order:busy');
    const client = ClientProxyFactory.create({ transport: Transport.RMQ, options: rabbit.transportOptions() });
    const request = (order: string) => firstValueFrom(client.send<number>('paid', { id: 1, order }));
    try {
      await expect(request('busy')).rejects.toMatchObject({ code: 'LOCK_BUSY' });
      await expect(request('free')).resolves.toBe(1);
    } finally {
      await client.close();
    }
    expect(await finish()).toEqual({ ...allProcessed(1), ...EMPTY });
  });
});

describe('RabbitMQ with auto-ack', () => {
  const options = { noAck: true, prefetchCount: 0 };

  if (IS_FULL_RUN) {
    it('processes 5,000 events for one key', async () => {
      const { fleet } = current;
      await fleet.start(consumer({ options }));
      await fleet.locks.using('order:busy', async () => {
        await send(busy(5_000));
        await fleet.waitFor('received', 5_000);
      });
      await fleet.waitFor('processed', 5_000);
      expect(await finish()).toEqual({ ...allProcessed(5_000), ...EMPTY });
      expect(fleet.get('log').filter(({ text }) => !isNestJs10StartupLine(text))).toEqual([]);
    });
  }

  it.each(firstInQuickRun([true, false]))(
    'processes 40 waiting events after SIGTERM, with gracefulShutdown: %s',
    async (gracefulShutdown) => {
      const { fleet } = current;
      await fleet.start(consumer({ options: { ...options, gracefulShutdown } }));
      await send(orders(40, () => ({ order: 'busy', workMs: 100 })));
      await fleet.waitFor('received', 40);
      expect(await finish()).toEqual({ ...allProcessed(40), ...EMPTY });
    },
  );
});

describe('a hybrid application that starts its microservices before it listens', () => {
  it.each(Object.entries(PAYMENT_PROVIDERS))(
    'handles the queued events with a service from %s',
    async (_name, provide) => {
      await send(busy(20));
      await using worker = await startEarlyWorker(provide(), rabbit.transportOptions());
      await pollUntil('all events are handled', () => Promise.resolve(worker.outcomes.length === 20));

      await worker.app.listen(0, '127.0.0.1');
      await send(busy(1));
      await pollUntil('a later event is handled', () => Promise.resolve(worker.outcomes.length === 21));
      expect(worker.outcomes).toEqual(Array(21).fill('order:busy'));
    },
  );
});

describe('RemoteLockErrorFilter with a RabbitMQ worker', () => {
  it.each(PLATFORMS)('gives each lock error its local response on %s', async (platform) => {
    await using worker = await startFailingWorker({ rabbitMq: rabbit.transportOptions() });
    expect(await getResponses(worker.ship, { platform })).toEqual(await getLocalResponses());
  });
});
