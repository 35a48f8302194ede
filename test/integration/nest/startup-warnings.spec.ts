import { jest } from '@jest/globals';
import { Injectable, Logger, Module, type Type } from '@nestjs/common';
import { Cron, CronExpression, Interval } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { Locked, LockModule, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { getShortestInterval } from '../../../lib/nest/schedule/method.schedule.js';

let told: string[];

beforeEach(() => {
  told = [];
  jest.spyOn(Logger.prototype, 'warn').mockImplementation((message: unknown) => void told.push(String(message)));
});
afterEach(() => jest.restoreAllMocks());

async function boot(...providers: Type[]): Promise<void> {
  const imports = [LockModule.forRoot({ backend: memory() })];
  const app = await Test.createTestingModule({ imports, providers }).compile();
  await app.init();
  await app.close();
}

class Orders {
  @Locked('order:<id>')
  pay(id: string): Promise<string> {
    return Promise.resolve(id);
  }

  @Locked('order:<id>')
  refund(id: string): Promise<string> {
    return Promise.resolve(id);
  }
}

describe('a class that extends one with @Locked methods', () => {
  it('is told of when it replaces one without a lock', async () => {
    @Injectable()
    class Cheap extends Orders {
      override pay(id: string): Promise<string> {
        return Promise.resolve(`cheap ${id}`);
      }
    }
    await boot(Cheap);
    expect(told).toEqual([
      expect.stringMatching(/^These methods run without a lock.*: Cheap\.pay\. Put @Locked above/),
    ]);
  });

  it('is not, when it locks as well, calls the one above it, or leaves it alone', async () => {
    @Injectable()
    class Careful extends Orders {
      @Locked('order:<id>')
      override pay(id: string): Promise<string> {
        return Promise.resolve(id);
      }

      override async refund(id: string): Promise<string> {
        return `refunded ${await super.refund(id)}`;
      }
    }
    @Injectable()
    class Same extends Orders {}
    await boot(Careful, Same);
    expect(told).toEqual([]);
  });
});

describe('minHold of a scheduled method', () => {
  it('is told of when it keeps the key until the next run has begun', async () => {
    @Injectable()
    class Jobs {
      @Cron(CronExpression.EVERY_MINUTE)
      @Locked('settle', { wait: 0, onBusy: 'skip', minHold: '1m' })
      settle(): Promise<void> {
        return Promise.resolve();
      }

      @Interval(10_000)
      @Locked('sync', { wait: 0, onBusy: 'skip', minHold: '5s' })
      sync(): Promise<void> {
        return Promise.resolve();
      }
    }
    await boot(Jobs);
    expect(told).toEqual([
      expect.stringMatching(
        /^Runs of these methods will be skipped.*Jobs\.settle \(minHold 60000 ms, a run every 60000 ms\)\./,
      ),
    ]);
  });

  it.each<[string, number | undefined]>([
    ['* * * * * *', 1_000],
    ['*/10 * * * * *', 10_000],
    ['0 */5 * * * *', 300_000],
    ['* * * * *', 60_000],
    ['*/7 * * * *', 240_000],
    ['0 0-23/2 * * *', 7_200_000],
    ['30 9,17 * * 1-5', 28_800_000],
    ['0 3 * * *', 86_400_000],
    ['5 4 3', undefined],
    ['0 MON * * *', undefined],
    ['61 * * * * *', undefined],
    ['@hourly', 3_600_000],
    ['@weekdays', 86_400_000],
  ])('%s runs every %s ms', (expression, expected) => {
    class Job {
      @Cron(expression)
      run(): void {
        return undefined;
      }
    }
    expect(getShortestInterval(Object.getOwnPropertyDescriptor(Job.prototype, 'run')?.value as object)).toBe(expected);
  });
});

describe('LockModule in two feature modules', () => {
  const feature = (options: LockModuleOptions): Type => {
    @Module({ imports: [LockModule.forRoot({ ...options, isGlobal: false })] })
    class Feature {
      constructor(readonly locks: LockService) {}
    }
    return Feature;
  };

  /** Whether somebody has the key in one of them while another holds it in the other. */
  async function overlap(one: Type, other: Type): Promise<boolean> {
    const app = await Test.createTestingModule({ imports: [one, other] }).compile();
    await app.init();
    const [first, second] = [one, other].map((module) => app.get<{ readonly locks: LockService }>(module).locks);
    const held = await first!.acquire('order:7');
    const lease = await second!.tryAcquire('order:7');
    await lease?.release();
    await held.release();
    await app.close();
    return lease !== undefined;
  }

  it('gives both the same locks', async () => {
    expect(await overlap(feature({ backend: 'memory:' }), feature({ backend: 'memory:' }))).toBe(false);
    expect(told).toEqual([]);
  });

  it('gives both the same store, and a warning, where they have other options', async () => {
    const long = feature({ backend: 'memory:', lease: '1m' });
    expect(await overlap(feature({ backend: 'memory:' }), long)).toBe(false);
    expect(told).toEqual([expect.stringMatching(/imported more than once, with different options for the same store/)]);
  });

  it('warns of two stores in memory, which do not keep each other out', async () => {
    expect(await overlap(feature({ backend: memory() }), feature({ backend: memory() }))).toBe(true);
    expect(told).toEqual([expect.stringMatching(/each time with a store of its own in memory/)]);
  });
});

describe('a @Locked method inside of an open transaction', () => {
  /** As typeorm-transactional replaces the manager of a DataSource. */
  const dataSource = {
    isOpen: false,
    createQueryRunner: () => undefined,
    get manager() {
      return { queryRunner: { isTransactionActive: this.isOpen } };
    },
  };
  /** As `@nestjs-cls/transactional` has it. */
  const host = { isOpen: false, isTransactionActive: () => host.isOpen, withTransaction: () => undefined };

  /** As nestjs-cls provides what belongs to a request. */
  const unresolved: object = new Proxy(Object.create(null) as object, {
    get: (_, name) => {
      if (name === 'manager') throw new Error('there is no request');
    },
  });

  it.each([
    ['of TypeORM', dataSource],
    ['of nestjs-cls', host],
  ])('%s: a warning, once', async (_, transactions) => {
    const providers = [
      Orders,
      { provide: 'transactions', useValue: transactions },
      { provide: 'proxy', useValue: unresolved },
    ];
    const imports = [LockModule.forRoot({ backend: memory() })];
    const app = await Test.createTestingModule({ imports, providers }).compile();
    await app.init();
    const orders = app.get(Orders);
    await orders.pay('1');
    await app.get(LockService).using('order:2', async () => {
      transactions.isOpen = true;
      await orders.pay('2');
    });
    expect(told).toEqual([]);
    await orders.pay('3');
    await orders.pay('4');
    expect(told).toEqual([expect.stringMatching(/^Orders\.pay takes its lock inside of a transaction/)]);
    transactions.isOpen = false;
    await app.close();
  });
});
