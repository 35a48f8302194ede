import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { BullModule, Processor, WorkerHost } from '@nestjs/bullmq';
import { type DynamicModule, Injectable, Logger, type OnApplicationShutdown } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Queue, Worker } from 'bullmq';
import { Locked, LockModule, LockService, type ShutdownOptions } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { Gate } from '../../support/gate.js';
import { isInstalledAtLeast } from '../../support/installed-version.js';
import { boot } from '../../support/nest/application.js';
import { timeoutForRounds, rounds } from '../../support/rounds.js';
import { RedisKeyspace } from '../../support/servers/redis-keyspace.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { createUniqueName } from '../../support/servers/unique-name.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';

/** From this version, BullModule waits for its active jobs in `onModuleDestroy()`, without a limit. */
const WAITS_ON_DESTROY = isInstalledAtLeast('@nestjs/bullmq', '12.0.2');
const JOBS = 491;
/** Part of the name of every queue and lock, because the server may be shared. */
const NAME = createUniqueName();
const QUEUE = `${NAME}-settlements`;
const REFUNDS = `${NAME}-refunds`;

@Injectable()
class Settlement {
  readonly gate = new Gate();

  @Locked('settlement')
  async settle(): Promise<void> {
    await this.gate.pass();
  }
}

@Processor(QUEUE)
class SettlementWorker extends WorkerHost {
  constructor(private readonly settlement: Settlement) {
    super();
  }

  async process(): Promise<void> {
    await this.settlement.settle();
  }
}

let server: Server;
let keyspace: RedisKeyspace;
beforeAll(async () => {
  server = await startServer('redis');
  keyspace = await RedisKeyspace.create(server.url, NAME);
}, 120_000);
afterAll(async () => {
  await keyspace.remove();
  await server.stop();
});

describe('a BullMQ worker that shuts down while jobs are still queued', () => {
  const createModules = (): Record<'bull' | 'queue' | 'locks', DynamicModule> => ({
    bull: BullModule.forRoot({ connection: { url: server.url } }),
    queue: BullModule.registerQueue({ name: QUEUE }),
    locks: LockModule.forRoot({ backend: redis(keyspace.options) }),
  });

  it.each([
    ['bull', 'queue', 'locks'],
    ['locks', 'bull', 'queue'],
    ['bull', 'locks', 'queue'],
  ] as const)(
    'finishes the active job, leaves the rest in the queue and fails none, with the imports %s, %s, %s',
    async (...order) => {
      for (let round = 0; round < rounds('closedWorkers'); round++) {
        const queue = new Queue(QUEUE, { connection: { url: server.url } });
        await queue.addBulk(Array.from({ length: JOBS }, (_, i) => ({ name: String(i), data: {} })));
        const modules = createModules();
        const imports = order.map((name) => modules[name]);
        const app = await Test.createTestingModule({ imports, providers: [Settlement, SettlementWorker] }).compile();
        await app.init();
        const { gate } = app.get(Settlement);
        await gate.entered;
        const closed = app.close();
        gate.open();
        await closed;
        const { failed, completed, waiting, active } = await queue.getJobCounts();
        expect({ failed, active, total: completed! + waiting! }).toEqual({ failed: 0, active: 0, total: JOBS });
        expect(waiting).toBeGreaterThan(JOBS / 2);
        await queue.obliterate({ force: true });
        await queue.close();
      }
    },
    timeoutForRounds(60_000),
  );

  it('takes no further job while the shutdown waits for running calls', async () => {
    const queue = new Queue(QUEUE, { connection: { url: server.url } });
    await queue.addBulk([1, 2, 3].map((i) => ({ name: String(i), data: {} })));
    const imports = Object.values(createModules());
    const app = await Test.createTestingModule({ imports, providers: [Settlement, SettlementWorker] }).compile();
    await app.init();
    const { gate } = app.get(Settlement);
    await gate.entered;
    const slowCall = app.get(LockService).using('slow', async () => {
      await sleep(100);
      gate.open();
      await sleep(300);
    });
    await Promise.all([app.close(), slowCall]);
    const counts = await queue.getJobCounts('completed', 'waiting');
    await queue.obliterate({ force: true });
    await queue.close();
    expect(counts).toMatchObject({ completed: 1, waiting: 2 });
  });
});

describe('a BullMQ worker during the wait for running calls', () => {
  let queue: Queue;
  beforeEach(() => {
    queue = new Queue(`${NAME}-${randomUUID()}`, { connection: { url: server.url } });
  });
  afterEach(async () => {
    await queue.obliterate({ force: true });
    await queue.close();
  });

  async function start(shutdown: ShutdownOptions = {}, { forcesClose = false } = {}) {
    const events: string[] = [];
    const gate = new Gate();

    @Processor(queue.name, { drainDelay: 600 })
    class Reports extends WorkerHost implements OnApplicationShutdown {
      async process(): Promise<void> {
        await gate.pass();
        await app.get(LockService).using('report', () => events.push('job ends'));
      }

      async onModuleDestroy(): Promise<void> {
        if (WAITS_ON_DESTROY && forcesClose) await this.worker.close(true);
      }

      /** On NestJS 10, BullModule waits for the job before it is this class's turn in the next hook. */
      async beforeApplicationShutdown(): Promise<void> {
        if (IS_NESTJS_10 && forcesClose) await this.worker.close(true);
      }

      async onApplicationShutdown(): Promise<void> {
        events.push('database closes');
        if (forcesClose) await this.worker.close(true);
        else gate.open();
      }
    }

    const imports = [
      BullModule.forRoot({ connection: { url: server.url } }),
      BullModule.registerQueue({ name: queue.name }),
    ];
    const app = await boot({ imports, providers: [Reports] }, { backend: redis(keyspace.options), shutdown });
    const { worker } = app.get(Reports);
    return { app, events, gate, worker };
  }

  it('leaves a job in the queue if it arrives while the worker is idle', async () => {
    const { app, events, worker } = await start();
    await pollUntil('the worker waits for a job', async () =>
      (await queue.getWorkers()).some(({ cmd }) => cmd === 'bzpopmin'),
    );
    const paused = once(worker, 'paused');
    const call = app.get(LockService).using('slow', async () => {
      await paused;
      await queue.add('late', {});
      await pollUntil('the worker has stopped or taken the job', async () => {
        return !worker.isRunning() || (await queue.getActiveCount()) > 0;
      });
    });
    await Promise.all([call, app.close()]);
    expect(events).toEqual(['database closes']);
    expect(await queue.getWaitingCount()).toBe(1);
  });

  it('finishes a job that has not requested its lock yet, before other modules shut down', async () => {
    const { app, events, gate } = await start();
    await queue.add('early', {});
    await gate.entered;
    await Promise.all([app.close(), sleep(100).then(() => gate.open())]);
    expect(events).toEqual(['job ends', 'database closes']);
  });

  if (IS_NESTJS_10) {
    it('delays other modules on NestJS 10 until a job that outlasts shutdown.drain has ended', async () => {
      const { app, events, gate } = await start({ drain: 100 });
      await queue.add('endless', {});
      await gate.entered;
      const lease = await app.get(LockService).acquire('manual');
      const closed = app.close();
      await once(lease.signal, 'abort');
      expect(events).toEqual([]);
      gate.open();
      await closed;
      expect(events).toEqual(['database closes']);
    });
  } else if (WAITS_ON_DESTROY) {
    it('keeps the locks open while BullModule waits for a job that outlasts shutdown.drain', async () => {
      const { app, events, gate, worker } = await start({ drain: 0 });
      await queue.add('long', {});
      await gate.entered;
      const closing = once(worker, 'closing');
      const closed = app.close();
      await closing;
      // A round trip takes longer than this `drain`.
      await queue.getActiveCount();
      gate.open();
      await closed;
      expect(events).toEqual(['job ends', 'database closes']);
    });
  } else {
    it('lets other modules shut down if a job outlasts shutdown.drain', async () => {
      const { app, events, gate } = await start({ drain: 100 });
      await queue.add('endless', {});
      await gate.entered;
      await app.close();
      expect(events[0]).toBe('database closes');
    });
  }

  it('lets the application abandon such a job with close(true)', async () => {
    const { app, events, gate, worker } = await start({ drain: 100 }, { forcesClose: true });
    const closed = once(worker, 'closed');
    await queue.add('endless', {});
    await gate.entered;
    await app.close();
    // A worker that stayed open would keep the process alive, and would keep renewing the lock of its job.
    await closed;
    expect(events).toEqual(['database closes']);
  });
});

// Imitates a future version by taking one member away from the installed packages during the startup.
describe('a missing member of BullMQ', () => {
  @Processor(REFUNDS)
  class RefundWorker extends SettlementWorker {}

  it.each([
    ['Worker', 'whenCurrentJobsFinished', Worker.prototype],
    ['WorkerHost', 'worker', WorkerHost.prototype],
  ])('causes one warning at startup if the risk is accepted: %s.%s', async (type, member, prototype) => {
    const warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation(() => undefined);
    const descriptor = Object.getOwnPropertyDescriptor(prototype, member)!;
    Reflect.deleteProperty(prototype, member);
    const app = await boot(
      {
        imports: [
          BullModule.forRoot({ connection: { url: server.url } }),
          BullModule.registerQueue({ name: QUEUE }, { name: REFUNDS }),
        ],
        providers: [Settlement, SettlementWorker, RefundWorker],
      },
      { backend: 'memory:', strict: { allow: ['module-missing-internal'] } },
    ).finally(() => Object.defineProperty(prototype, member, descriptor));
    await Promise.all([SettlementWorker, RefundWorker].map((host) => app.get(host).worker.waitUntilReady()));
    await app.close();
    const warnings = warn.mock.calls.flat();
    warn.mockRestore();
    expect(warnings).toEqual([expect.stringContaining(`\`${type}.${member}\``)]);
  });
});
