import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';
import { allProcessed, type ConsumerConfig, orders, TEST_TIMEOUT_MS } from './fleet.js';
import { SESSION_MS, useKafka } from './kafka.fixture.js';

jest.setTimeout(TEST_TIMEOUT_MS);
const { current, getMembers, start, send, getCommitted, finish } = useKafka();

const busy = orders(20, () => ({ order: 'busy' }));

describe('Kafka', () => {
  it.each([
    ['@EventPattern', false],
    ['@MessagePattern', true],
  ])('does not commit the messages of a busy key, and processes them later: %s', async (_name, isRequest) => {
    const { fleet } = current;
    await start({ lock: { wait: '1s' }, isRequest });
    await fleet.locks.using('order:busy', async () => {
      await send(busy);
      await fleet.waitFor('refused', 4);
      expect(await getCommitted()).toBe(0);
    });
    expect(await finish(20)).toEqual(allProcessed(20));
  });

  it('frees the key of a handler that hangs after `maxHold`, but not its partition', async () => {
    const { fleet } = current;
    await start({ lock: { maxHold: '500ms' }, module: { shutdown: { drain: '200ms' } } }, 1);
    await send([
      { id: 0, order: 'hung', workMs: TEST_TIMEOUT_MS },
      { id: 2, order: 'other' },
    ]);
    await fleet.waitUntil('the loss', () => fleet.get('log').some(({ text }) => text.includes('reason: maxHold')));
    await fleet.locks.using('order:hung', () => sleep(2_000));
    expect(fleet.get('received')).toEqual([{ id: 0 }]);

    // kafkajs waits for the handler before it disconnects.
    fleet.running[0]!.send('close');
    await sleep(4_000);
    expect(fleet.get('closed')).toEqual([]);
  });

  it('survives more refusals than kafkajs retries', async () => {
    const { fleet } = current;
    await start({ lock: { wait: 0 } }, 1);
    await fleet.locks.using('order:busy', async () => {
      await send(busy);
      await fleet.waitUntil('a restart', () => fleet.get('log').some(({ text }) => text.includes('Restarting')));
      expect(await getCommitted()).toBe(0);
    });
    expect(await finish(20)).toEqual(allProcessed(20));
  });

  it('processes the messages that a backend outage refused', async () => {
    const { fleet } = current;
    await start();
    await fleet.outage(4_000, () => send(orders(20, (id) => ({ order: String(id) }))));
    expect(await finish(20)).toEqual(allProcessed(20));
    expect(fleet.get('refused')).toContainEqual({ code: 'LOCK_BACKEND' });
  });

  it('stays in its group during a wait that is longer than the session timeout', async () => {
    const { fleet } = current;
    await start({ lock: { wait: '1m' } });
    const members = await getMembers();
    await fleet.locks.using('order:busy', async () => {
      await send(busy);
      await fleet.waitFor('received', 2);
      await sleep(2 * SESSION_MS);
      expect(await getMembers()).toEqual(members);
    });
    expect(await finish(20)).toEqual(allProcessed(20));
    expect(fleet.get('received')).toHaveLength(20);
  });

  it('stops waiting when the group rebalances, so that a new consumer can join', async () => {
    const { fleet } = current;
    await start({ lock: { wait: '2m' } }, 1);
    await fleet.locks.using('order:busy', async () => {
      await send(busy);
      await fleet.waitFor('received', 1);
      await start({ lock: { wait: '2m' } }, 1);
    });
    expect(await finish(20)).toEqual(allProcessed(20));
    expect(fleet.get('refused')).toContainEqual({ code: 'LOCK_ABORTED' });
  });

  it.each([{}, { onBusy: 'skip' }])(
    'limits a wait to shutdown.wait at app.close(), and keeps the message: %j',
    async (lock) => {
      const { fleet } = current;
      await start({ lock: { wait: '10m', ...lock } }, 1);
      await fleet.locks.using('order:busy', async () => {
        await send(busy);
        await fleet.waitFor('received', 1);
        if (IS_NESTJS_10) {
          // There, only a signal limits the wait. `microservice-close.spec.ts` shows what app.close() does.
          await fleet.stop('SIGTERM');
        } else {
          fleet.running[0]!.send('close');
          await fleet.waitFor('closed', 1);
        }
        expect(await getCommitted()).toBe(0);
      });
      await fleet.stop('SIGKILL');
      await start({}, 1);
      expect(await finish(20)).toEqual(allProcessed(20));
    },
  );

  it('drops a message with an invalid key, so that it does not block its partition', async () => {
    await start();
    await send([{ id: 100 }, ...busy]);
    expect(await finish(21)).toEqual({ ...allProcessed(20), dropped: 1 });
  });
});

describe('Kafka, in a group without committed offsets', () => {
  const FIRST_ID = 100;

  /** Starts a consumer at the end of the topic, and resolves when it waits for the lock of a later message. */
  async function startWaiting(config: Partial<ConsumerConfig>, transportOptions: object = {}): Promise<void> {
    await send(orders(2, () => ({ order: 'before the group existed' })));
    await start(config, 1, transportOptions);
    await current.fleet.waitFor('fetched', 1);
    await send(orders(5, () => ({ order: 'busy' }), FIRST_ID));
    await current.fleet.waitFor('received', 1);
  }

  if (IS_NESTJS_10) {
    it('commits no starting offsets on NestJS 10', async () => {
      await current.fleet.locks.using('order:busy', async () => {
        await startWaiting({});
        expect(await getCommitted()).toBe(0);
      });
    });
  } else {
    it.each([
      ['a shutdown', {}, () => current.fleet.stop('SIGTERM').then(() => start({}, 1, {}))],
      ['a rebalance', { wait: '2m' }, () => start({}, 1, {})],
      [
        'a restart of the consumer',
        { wait: 0 },
        () =>
          current.fleet.waitUntil('a restart', () =>
            current.fleet.get('log').some(({ text }) => text.includes('Restarting')),
          ),
      ],
    ])('keeps the waiting messages of all partitions across %s', async (_name, lock, interrupt) => {
      const { fleet } = current;
      await fleet.locks.using('order:busy', async () => {
        await startWaiting({ lock });
        await interrupt();
      });
      expect(await finish(7)).toEqual(allProcessed(5));
      expect(fleet.get('processed').filter(({ id }) => id < FIRST_ID)).toEqual([]);
    });
  }

  it('leaves the offsets to an application that has turned off autoCommit', async () => {
    await current.fleet.locks.using('order:busy', async () => {
      await startWaiting({}, { run: { autoCommit: false } });
      expect(await getCommitted()).toBe(0);
    });
  });
});
