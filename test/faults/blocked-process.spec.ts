import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import type { Locker } from '../../lib/core/index.js';
import { blockEventLoop } from '../support/timing/block-event-loop.js';
import { Lockers } from '../support/cli/lockers.js';
import { IS_FULL_RUN } from '../support/rounds.js';
import { type Server, startServer } from '../support/servers/start-server.js';

/** Longer than the default `operationTimeout`, and shorter than half of the default lease. */
const BLOCK_MS = 2_500;

describe.each(['postgres', 'mariadb', 'redis'] as const)('%s: a process that is blocked during a request', (name) => {
  const lockers = new Lockers();
  let server: Server;
  beforeAll(async () => {
    server = await startServer(name);
  }, 120_000);
  afterEach(() => lockers.stop());
  afterAll(() => server.stop());

  const work = (): string => 'ran';
  const repeat = (length: number, call: () => Promise<unknown>) => Promise.all(Array.from({ length }, call));
  const startCalls = (locker: Locker, key: string): Record<string, Promise<unknown>> => ({
    exclusive: repeat(200, () => locker.using(key, work)),
    shared: repeat(3, () => locker.using(`${key}:shared`, { mode: 'shared' }, work)),
    semaphore: repeat(3, () => locker.using(`${key}:semaphore`, { permits: 2 }, work)),
    severalKeys: locker.using([`${key}:a`, `${key}:b`], work),
    withoutWait: locker.using(`${key}:free`, { wait: 0 }, work),
    claim: locker.claim(`${key}:claim`, { owner: 'editor', ttl: '1m' }),
    once: locker.once(`${key}:once`, work),
    ping: locker.ping(),
  });

  it.each(IS_FULL_RUN ? ['connected', 'connecting'] : ['connected'])(
    'completes every call if it was %s',
    async (state) => {
      const locker = await lockers.open(server.url, {}, name === 'redis' ? {} : { createTable: true });
      if (state === 'connected') await Promise.all(Object.values(startCalls(locker, randomUUID())));
      // Blocks after the I/O phase, so that the timeouts are due before any reply is read.
      await setImmediate();
      const outcomes = Object.entries(startCalls(locker, randomUUID())).map(([call, result]) =>
        result.then(
          () => [],
          (error: unknown) => [`${call}: ${String(error)}`],
        ),
      );
      await new Promise((resolve) => process.nextTick(resolve));
      blockEventLoop(BLOCK_MS);
      expect((await Promise.all(outcomes)).flat()).toEqual([]);
    },
    60_000,
  );
});
