// A message that reaches a locked handler is processed, stays with its broker, or is reported.
import { jest } from '@jest/globals';
import type { Broker } from '../../support/brokers/broker.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';
import { IS_FULL_RUN } from '../../support/rounds.js';
import { isSelected } from '../../support/versions.js';
import { type ConsumerConfig, orders, TEST_TIMEOUT_MS, useFleet } from './fleet.js';
import { type Sender, type TransportCase, TRANSPORTS, WINDOW } from './transports.js';

type Name = keyof typeof TRANSPORTS;
const QUICK: Name[] = ['RabbitMQ quorum, limit 1', 'BullMQ'];

function isTested(name: Name): boolean {
  if (name === 'Kafka') return isSelected('kafka');
  if (name.startsWith('RabbitMQ 4')) return isSelected('rabbitmq-4');
  return IS_FULL_RUN || QUICK.includes(name);
}

jest.setTimeout(2 * TEST_TIMEOUT_MS);
const current = useFleet();

describe.each((Object.keys(TRANSPORTS) as Name[]).filter(isTested))('%s accounts for every message', (name) => {
  const transport: TransportCase = TRANSPORTS[name];
  const isRabbitMqOnNestJs10 = IS_NESTJS_10 && name.startsWith('RabbitMQ');
  let broker: Broker;
  let sender: Sender;

  beforeAll(async () => {
    broker = await transport.startBroker();
  }, 4 * TEST_TIMEOUT_MS);
  beforeEach(async () => {
    sender = await transport.open(broker.url, current.name, current.fleet);
  });
  afterEach(() => sender.close());
  afterAll(() => broker.stop());

  const start = (config: Partial<ConsumerConfig> = {}) => current.fleet.start({ ...sender.consumer, ...config }, 1);

  async function stopAndCount() {
    const { fleet } = current;
    if (isRabbitMqOnNestJs10) await fleet.flushAcks();
    await fleet.stop('SIGTERM');
    const { processed, duplicates, overlaps, dropped } = fleet.outcome();
    expect({ duplicates, overlaps, logged: fleet.countDroppedInLog() }).toEqual({
      duplicates: 0,
      overlaps: 0,
      logged: dropped,
    });
    const { queued, failed } = await sender.count();
    return { processed, queued, reported: dropped + failed };
  }

  it('with a busy key', async () => {
    const { fleet } = current;
    await start();
    await fleet.locks.using('order:busy', () => sender.send(orders(transport.burst, () => ({ order: 'busy' }))));
    await fleet.waitFor('processed', transport.burst);
    expect(await stopAndCount()).toEqual({ processed: transport.burst, queued: 0, reported: 0 });
  });

  it('in an outage that outlasts its retries', async () => {
    const { fleet } = current;
    const sent = transport.burst / 5;
    await start();
    await fleet.outage(0, async () => {
      await sender.send(orders(sent, (id) => ({ order: String(id % 1_500) })));
      await sender.outlastRetries();
    });
    const reported = transport.failsInOutage ? sent : 0;
    await fleet.waitFor('processed', sent - reported);
    expect(await stopAndCount()).toEqual({ processed: sent - reported, queued: 0, reported });
  });

  if (isRabbitMqOnNestJs10) {
    it('in a shutdown with a backlog, which the broker keeps although it is reported on NestJS 10', async () => {
      const sent = transport.burst / 5;
      await start({ module: { shutdown: { drain: '3s' } } });
      // The key stays held, because an ack during the shutdown may or may not reach the broker.
      await current.fleet.locks.acquire('order:busy');
      await sender.send(orders(sent, () => ({ order: 'busy' })));
      expect(await stopAndCount()).toEqual({ processed: 0, queued: sent, reported: WINDOW });
    });
    return;
  }

  it('in a shutdown with a backlog', async () => {
    const { fleet } = current;
    const sent = transport.burst / 5;
    await start({ module: { shutdown: { drain: '3s' } } });
    await fleet.locks.using('order:busy', () => sender.send(orders(sent, () => ({ order: 'busy', workMs: 500 }))));
    await fleet.waitFor('processed', 1);
    const { processed, ...rest } = await stopAndCount();
    expect(processed).toBeLessThan(sent);
    expect(rest).toEqual({ queued: 0, reported: 0, [transport.leftovers]: sent - processed });
  });
});
