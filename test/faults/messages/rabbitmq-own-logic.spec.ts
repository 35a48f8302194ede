import { jest } from '@jest/globals';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';
import { firstInQuickRun, halfInQuickRun } from '../../support/rounds.js';
import { allProcessed, orders, TEST_TIMEOUT_MS } from './fleet.js';
import { useRabbitMq } from './rabbitmq.fixture.js';

jest.setTimeout(TEST_TIMEOUT_MS);
const rabbit = useRabbitMq();
const { test: current, consumer, send, finish } = rabbit;

const lock = { wait: '200ms' };
const busy = orders(5, () => ({ order: 'busy' }));
const free = (firstId: number) => orders(5, (id) => ({ order: `free-${id}` }), firstId);

/** The consumer only receives further messages if its channel is still open. */
async function expectOpenChannel(): Promise<void> {
  const { fleet } = current;
  const processed = fleet.get('processed').length;
  await send(free(1_000));
  await fleet.waitFor('processed', processed + 5);
}

describe('an application that settles refused messages itself', () => {
  const start = (ownLogic: string) => current.fleet.start(consumer({ lock, ownLogic }), 1);

  it.each(
    halfInQuickRun(0, [
      'nack in onBusy',
      'delayed nack in onBusy',
      'nack in a filter',
      'nack in an interceptor',
      'nack at the end of a slow filter',
      'nack after a skip',
    ]),
  )('dead-letters each message once: %s', async (ownLogic) => {
    await start(ownLogic);
    await current.fleet.locks.acquire('order:busy');
    await send(busy);
    await rabbit.waitForDeadLetters(5);
    // This handler outlasts the delay after which the package would settle the refused messages.
    await send([{ id: 100, order: 'slow', workMs: 1_200 }]);
    await current.fleet.waitFor('processed', 1);
    await expectOpenChannel();
    // On NestJS 10, the package cannot see a nack, so it reports each event whose handler gets a lock error.
    const dropped = IS_NESTJS_10 && !/onBusy|skip/.test(ownLogic) ? 5 : 0;
    expect(await finish()).toEqual({ ...allProcessed(6), dropped, queued: 0, deadLettered: 5 });
    expect(current.fleet.get('received')).toHaveLength(11);
  });

  it('keeps a message while an interceptor of the controller retries it', async () => {
    const { fleet } = current;
    await start('retry in an interceptor');
    await fleet.locks.using('order:busy', async () => {
      await send(busy);
      await fleet.waitFor('refused', 10);
    });
    await fleet.waitFor('processed', 5);
    expect(await finish()).toEqual({ ...allProcessed(5), queued: 0, deadLettered: 0 });
    expect(fleet.get('received')).toHaveLength(5);
  });
});

describe('a message is never settled twice', () => {
  if (IS_NESTJS_10) {
    it('applies a late nack on NestJS 10, where the package requeues nothing', async () => {
      const { fleet } = current;
      await fleet.start(consumer({ lock, ownLogic: 'delayed nack in a filter', settleDelayMs: 2_000 }), 1);
      await fleet.locks.acquire('order:busy');
      await send(busy);
      await rabbit.waitForDeadLetters(5);
      await expectOpenChannel();
      expect(await finish()).toEqual({ ...allProcessed(5), dropped: 5, queued: 0, deadLettered: 5 });
    });
  } else {
    it('ignores a nack that comes after the message was requeued', async () => {
      const { fleet } = current;
      await fleet.start(consumer({ lock, ownLogic: 'delayed nack in a filter', settleDelayMs: 2_000 }), 1);
      await fleet.locks.using('order:busy', async () => {
        await send(busy);
        await fleet.waitFor('refused', 5);
      });
      await Promise.all([fleet.waitFor('processed', 5), fleet.waitFor('settled', 5)]);
      await expectOpenChannel();
      expect(await finish()).toEqual({ ...allProcessed(10), queued: 0, deadLettered: 0 });
    });

    it('applies a late ack(message, true) to the earlier messages only', async () => {
      const { fleet } = current;
      await fleet.start(consumer({ lock, ownLogic: 'delayed batch ack in a filter', settleDelayMs: 2_000 }), 1);
      await fleet.locks.using('order:busy', async () => {
        await send([
          { id: 0, order: 'free', ack: 'none' },
          { id: 1, order: 'busy' },
        ]);
        await fleet.waitFor('refused', 1);
      });
      await Promise.all([fleet.waitFor('processed', 2), fleet.waitFor('settled', 1)]);
      await expectOpenChannel();
      expect(await finish()).toEqual({ ...allProcessed(7), queued: 0, deadLettered: 0 });
    });
  }

  it.each([
    { ownLogic: 'reject in a filter', redelivered: 0, deadLettered: 1 },
    { ownLogic: 'ackAll in a filter', redelivered: 0, deadLettered: 0 },
    { ownLogic: 'nackAll in a filter', redelivered: 0, deadLettered: 1 },
    { ownLogic: 'recover in a filter', redelivered: 1, deadLettered: 0 },
  ])('does not requeue a refused message after $ownLogic', async ({ ownLogic, redelivered, deadLettered }) => {
    const { fleet } = current;
    await fleet.start(consumer({ lock, ownLogic }), 1);
    await fleet.locks.using('order:busy', async () => {
      await send([{ id: 0, order: 'busy' }]);
      await fleet.waitFor('settled', 1);
    });
    await fleet.waitFor('processed', redelivered);

    // This handler outlasts the delay after which the package would settle the refused message.
    await send([{ id: 1, order: 'slow', workMs: 1_200 }]);
    await fleet.waitFor('processed', redelivered + 1);
    await expectOpenChannel();

    const dropped = IS_NESTJS_10 ? fleet.get('refused').length : 0;
    expect(await finish()).toEqual({ ...allProcessed(redelivered + 6), dropped, queued: 0, deadLettered });
    expect(fleet.get('received').filter(({ id }) => id === 1)).toHaveLength(1);
  });

  it('does not requeue a refused message that ack(message, true) of a later message has covered', async () => {
    const { fleet } = current;
    await fleet.start(consumer({ lock }), 1);
    await fleet.locks.acquire('order:busy');
    await send([{ id: 0, order: 'busy' }]);
    await fleet.waitFor('refused', 1);
    await send([
      { id: 1, order: 'free', ack: 'all' },
      { id: 2, order: 'slow', workMs: 2_000 },
    ]);
    await fleet.waitFor('processed', 2);
    await expectOpenChannel();
    expect(await finish()).toEqual({ ...allProcessed(7), dropped: IS_NESTJS_10 ? 1 : 0, queued: 0, deadLettered: 0 });
    expect(fleet.get('received')).toHaveLength(8);
  });

  it.each(firstInQuickRun(['ack in a guard', 'ack during the wait']))(
    'waits through an outage with an acked message: %s',
    async (ownLogic) => {
      const { fleet } = current;
      await fleet.start(consumer({ ownLogic }), 1);
      await fleet.outage(4_000, () => send(busy));
      await fleet.waitFor('processed', 5);
      expect(await finish()).toEqual({ ...allProcessed(5), queued: 0, deadLettered: 0 });
      expect(fleet.get('received')).toHaveLength(5);
    },
  );
});
