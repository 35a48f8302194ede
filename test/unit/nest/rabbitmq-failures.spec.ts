import { jest } from '@jest/globals';
import { systemClock } from '../../../lib/core/time/clock.js';
import type { AmqpMessage } from '../../../lib/nest/messages/rabbitmq.channel.js';
import { FailureCounts } from '../../../lib/nest/messages/rabbitmq.failures.js';

const LIMIT = 10_000;

const createMessage = (id: number, redelivered = true): AmqpMessage => ({
  content: Buffer.from(String(id)),
  fields: { deliveryTag: 1, redelivered },
  properties: {},
});

function createFullCounts(): FailureCounts {
  const counts = new FailureCounts();
  for (let id = 0; id < LIMIT; id++) counts.save(createMessage(id), 1);
  return counts;
}

afterEach(() => jest.restoreAllMocks());

describe('the failure counts of requeued events', () => {
  it('gives each count to one redelivery with the same content', () => {
    const counts = new FailureCounts();
    counts.save(createMessage(1), 3);
    counts.save(createMessage(1), 2);
    const arrivals = [createMessage(1, false), createMessage(2), createMessage(1), createMessage(1), createMessage(1)];
    expect(arrivals.map((message) => counts.take(message))).toEqual([0, 0, 3, 2, 0]);
  });

  it('keeps at most 10,000 counts, and evicts none for a new one', () => {
    const counts = createFullCounts();
    counts.save(createMessage(LIMIT), 1);
    expect([counts.take(createMessage(LIMIT)), counts.take(createMessage(0))]).toEqual([0, 1]);

    counts.save(createMessage(LIMIT), 1);
    expect(counts.take(createMessage(LIMIT))).toBe(1);
  });

  it('evicts no old count either, because its event may only be far back in a long queue', () => {
    const counts = createFullCounts();
    const later = systemClock.mono() + 1_800_000;
    jest.spyOn(systemClock, 'mono').mockReturnValue(later);
    counts.save(createMessage(LIMIT), 1);
    expect(counts.take(createMessage(0))).toBe(1);
  });

  it('forgets the counts that no redelivery has taken for an hour', () => {
    const counts = createFullCounts();
    const later = systemClock.mono() + 3_600_001;
    jest.spyOn(systemClock, 'mono').mockReturnValue(later);
    counts.save(createMessage(LIMIT), 1);
    expect([counts.take(createMessage(0)), counts.take(createMessage(LIMIT))]).toEqual([0, 1]);
  });
});
