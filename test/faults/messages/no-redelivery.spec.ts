import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { type ClientOptions, type ClientProxy, ClientProxyFactory, Transport } from '@nestjs/microservices';
import { Locker } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { firstValueFrom, lastValueFrom } from 'rxjs';
import { type Broker, startMosquitto, startNats } from '../../support/brokers/broker.js';
import { freePorts } from '../../support/free-ports.js';
import { isNestJs10StartupLine } from '../../support/nestjs-version.js';
import { firstInQuickRun, halfInQuickRun, IS_FULL_RUN } from '../../support/rounds.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import {
  allProcessed,
  type ConsumerConfig,
  DROPPED_LINE,
  type Order,
  orders,
  TEST_TIMEOUT_MS,
  useFleet,
} from './fleet.js';

/** The interval between two lines about dropped messages. */
const LOG_INTERVAL_MS = 10_000;
/** A timeout is also logged with the holder of the key. Further timeouts for that key are only counted. */
const TIMEOUT_LINES = [/^The wait of Orders.handle for the lock .+ timed out/, /^Further timeouts in the last minute/];

jest.setTimeout(TEST_TIMEOUT_MS);
const current = useFleet();
let nats: Broker;
let mosquitto: Broker;
let client: ClientProxy;

beforeAll(async () => {
  nats = await startNats();
  mosquitto = await startMosquitto();
}, 2 * TEST_TIMEOUT_MS);
afterEach(async () => {
  await client.close();
});
afterAll(() => Promise.all([nats.stop(), mosquitto.stop()]));

const OPTIONS = {
  NATS: () => ({ servers: [nats.url], queue: 'consumers' }),
  MQTT: () => ({ url: mosquitto.url }),
  REDIS: () => {
    const { hostname, port, username, password } = new URL(current.redisUrl);
    return { host: hostname, port: Number(port), username, password };
  },
  TCP: async () => ({ host: '127.0.0.1', port: (await freePorts(1))[0] }),
};

async function start(config: Partial<ConsumerConfig> = {}, count = 2, transport: keyof typeof OPTIONS = 'NATS') {
  const options = await OPTIONS[transport]();
  await current.fleet.start({ transport, options, pattern: current.name, ...config }, count);
  client = ClientProxyFactory.create({ transport: Transport[transport], options } as ClientOptions);
  await client.connect();
}

async function send(messages: readonly Order[]): Promise<void> {
  for (const message of messages) {
    await lastValueFrom(client.emit(current.name, message), { defaultValue: undefined });
    // This process also runs the proxy and renews the test's leases.
    await setImmediate();
  }
}

const busy = (count: number, workMs = 0) => orders(count, () => ({ order: 'busy', workMs }));
const logLines = (): string[] =>
  current.fleet
    .get('log')
    .map(({ text }) => text)
    .filter((text) => !isNestJs10StartupLine(text));

describe('events that cannot be redelivered', () => {
  it.each(firstInQuickRun(['@Locked', '@UseLock'] as const))(
    'processes 5,000 NATS events for one key: %s',
    async (decorator) => {
      const { fleet } = current;
      await start({ decorator });
      await fleet.locks.using('order:busy', async () => {
        await send(busy(5_000));
        await fleet.waitFor('received', 5_000);
      });
      await fleet.waitFor('processed', 5_000);
      expect(fleet.outcome()).toEqual(allProcessed(5_000));
      expect(logLines()).toEqual([]);
    },
  );

  if (IS_FULL_RUN) {
    it('processes 200 NATS events of 100 ms for one key, which takes longer than the default wait', async () => {
      await start();
      await send(busy(200, 100));
      await current.fleet.waitFor('processed', 200);
      expect(current.fleet.outcome()).toEqual(allProcessed(200));
    });
  }

  it('processes the NATS events that arrive during a backend outage', async () => {
    const { fleet } = current;
    await start();
    await fleet.outage(4_000, () => send(orders(20, (id) => ({ order: String(id % 4) }))));
    await fleet.waitFor('processed', 20);
    expect(fleet.outcome()).toEqual(allProcessed(20));
    expect(logLines()).toContainEqual(expect.stringMatching(/^Orders.handle: \d+ messages? delayed.*LOCK_BACKEND/));
  });

  it.each(firstInQuickRun(['MQTT', 'REDIS', 'TCP'] as const))(
    'keeps the order of %s events across an outage',
    async (transport) => {
      const { fleet } = current;
      const messages = busy(20);
      await start({}, 1, transport);
      await fleet.outage(0, async () => {
        await send(messages.slice(0, 10));
        await fleet.waitFor('refused', 1);
        await send(messages.slice(10));
      });
      await fleet.waitFor('processed', 20);
      expect(fleet.get('processed').map(({ id }) => id)).toEqual(messages.map(({ id }) => id));
    },
  );

  it.each(
    halfInQuickRun(1, [
      ['the wait of the decorator', { lock: { wait: '200ms' } }, 30, 'LOCK_TIMEOUT'],
      ['the wait of the module', { module: { wait: '200ms' } }, 30, 'LOCK_TIMEOUT'],
      ['wait: 0', { lock: { wait: 0 } }, 30, 'LOCK_BUSY'],
      ['quota.waitingPerKey', { module: { quota: { waitingPerKey: 10 } } }, 20, 'LOCK_QUOTA'],
      ['quota.waiting', { module: { quota: { waiting: 5 } } }, 25, 'LOCK_QUOTA'],
    ]),
  )('applies %s, and counts the dropped events in the log', async (_name, config, dropped, code) => {
    const { fleet } = current;
    await start(config, 1);
    const startedAt = performance.now();
    await fleet.locks.using('order:busy', async () => {
      await send(busy(30));
      await fleet.waitFor('dropped', dropped);
    });
    await fleet.stop('SIGTERM');
    expect(fleet.outcome()).toEqual({ ...allProcessed(30 - dropped), dropped });
    expect(fleet.get('dropped')[0]).toEqual({ handler: 'Orders.handle', code });
    expect(fleet.get('refused')).toHaveLength(dropped);
    expect(fleet.countDroppedInLog()).toBe(dropped);

    const elapsedMs = performance.now() - startedAt;
    const countLines = (pattern: RegExp): number => logLines().filter((line) => pattern.test(line)).length;
    // The first line, one more for each interval, and a last one at shutdown.
    expect(countLines(DROPPED_LINE)).toBeLessThanOrEqual(2 + Math.floor(elapsedMs / LOG_INTERVAL_MS));
    const timeoutLines = code === 'LOCK_TIMEOUT' ? TIMEOUT_LINES : [];
    for (const pattern of timeoutLines) expect(countLines(pattern)).toBeLessThanOrEqual(1);
    const known = [DROPPED_LINE, ...timeoutLines];
    expect(logLines().filter((line) => !known.some((pattern) => pattern.test(line)))).toEqual([]);
  });

  it('drops an event with an invalid key immediately', async () => {
    const { fleet } = current;
    await start({}, 1);
    await send([{ id: 0 }]);
    await fleet.waitUntil('a log line', () => logLines().length > 0);
    expect(fleet.get('dropped')).toEqual([{ handler: 'Orders.handle', code: 'LOCK_KEY' }]);
    expect(logLines()).toEqual([expect.stringMatching(/^Orders.handle: 1 message dropped.*LOCK_KEY/)]);
  });

  it('drops and reports the events that are still waiting after shutdown.drain', async () => {
    const { fleet } = current;
    await start({ module: { shutdown: { drain: '500ms' } } }, 1);
    await fleet.locks.acquire('order:busy');
    await send(busy(30));
    await fleet.waitFor('received', 30);
    await fleet.stop('SIGTERM');
    expect(fleet.get('dropped').map(({ code }) => code)).toEqual(Array.from({ length: 30 }, () => 'LOCK_SHUTDOWN'));
    expect(fleet.countDroppedInLog()).toBe(30);
  });

  it('keeps its place in the queue of the backend during a shutdown', async () => {
    const { fleet } = current;
    await start({}, 1);
    // Each Locker has its own place in the backend's queue, like a process. A round takes twice `shutdown.wait`.
    const others = [1, 2, 3, 4].map(() => new Locker(redis({ url: current.redisUrl }), { namespace: current.name }));
    const done = new AbortController();
    let turns = 0;
    const rounds = others.map(async (locker) => {
      while (!done.signal.aborted) await locker.using('order:busy', () => sleep(500).then(() => turns++));
      await locker.close();
    });
    try {
      await pollUntil('the others take turns', () => Promise.resolve(turns > 0));
      await send(busy(1));
      await fleet.waitFor('received', 1);
      await fleet.stop('SIGTERM');
    } finally {
      done.abort();
      await Promise.all(rounds);
    }
    expect(fleet.outcome()).toEqual(allProcessed(1));
    expect(fleet.get('refused')).toEqual([]);
  });

  it('still replies to a request with the lock error during an outage', async () => {
    await start({ isRequest: true }, 1);
    await current.fleet.outage(0, async () => {
      const reply = firstValueFrom(client.send(current.name, { id: 0, order: 'free' }));
      await expect(reply).rejects.toMatchObject({ code: 'LOCK_BACKEND' });
    });
  });
});
