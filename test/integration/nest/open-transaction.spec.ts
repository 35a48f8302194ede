import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { jest } from '@jest/globals';
import { type INestApplicationContext, Logger } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { afterCommit, detached, Locked, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { insideTransaction } from 'nestjs-locked/fencing';
import { FakeLocks } from 'nestjs-locked/testing';
import { boot } from '../../support/nest/application.js';
import { refusalOf } from '../../support/refusal-of.js';

type Work = () => unknown;

class Orders {
  @Locked('order:<id>')
  async pay(id: string): Promise<string> {
    return id;
  }

  @Locked('order:<id>', { mode: 'shared' })
  async read(id: string): Promise<string> {
    return id;
  }

  @Locked('export', { permits: 2 })
  async export(): Promise<void> {}

  @OnEvent('locked')
  @Locked('handler')
  async onLocked(work: Work): Promise<void> {
    await work();
  }

  @OnEvent('unlocked')
  async onUnlocked(work: Work): Promise<void> {
    await work();
  }
}

const storage = new AsyncLocalStorage<true>();
const inTransaction = <T>(work: () => T): T => storage.run(true, work);

/** Imitates a DataSource whose manager is replaced by typeorm-transactional. */
const dataSource = {
  createQueryRunner: () => undefined,
  get manager() {
    return { queryRunner: { isTransactionActive: storage.getStore() } };
  },
};
/** Imitates the TransactionHost of `@nestjs-cls/transactional`. */
const host = { isTransactionActive: () => storage.getStore(), withTransaction: () => undefined };

/** Imitates a proxy provider of nestjs-cls, which throws when it is used outside a request. */
const requestProxy: object = new Proxy(Object.create(null) as object, {
  get: (_, name) => {
    if (name === 'manager') throw new Error('there is no request');
  },
});

let app: INestApplicationContext;
let warnings: unknown[];

async function start(options: LockModuleOptions = {}, transactions: object = host) {
  const providers = [
    Orders,
    { provide: 'transactions', useValue: transactions },
    { provide: 'proxy', useValue: requestProxy },
  ];
  app = await boot({ imports: [EventEmitterModule.forRoot()], providers }, { backend: memory(), ...options });
  return { orders: app.get(Orders), locks: app.get(LockService), events: app.get(EventEmitter2) };
}

beforeEach(() => {
  warnings = [];
  jest.spyOn(Logger.prototype, 'warn').mockImplementation(() => undefined);
  jest
    .spyOn(process, 'emitWarning')
    .mockImplementation((warning) => void warnings.push(Reflect.get(Object(warning), 'id')));
});

afterEach(async () => {
  await app.close();
  jest.restoreAllMocks();
});

describe('a @Locked method inside an open transaction', () => {
  const REFUSAL = refusalOf('module-lock-in-transaction');
  const BESIDE = 'module-lock-beside-transaction';

  it.each([
    ['TypeORM', dataSource],
    ['nestjs-cls', host],
  ])('is refused, unless the call is reentrant: %s', async (_, transactions) => {
    const { orders, locks } = await start({}, transactions);
    await orders.pay('1');
    await locks.using('order:2', async () => await inTransaction(() => orders.pay('2')));
    await expect(inTransaction(() => orders.pay('3'))).rejects.toMatchObject(REFUSAL);
    expect(warnings).toEqual([]);
  });

  it('causes one warning if `strict` allows it', async () => {
    const { orders } = await start({ strict: { allow: ['module-lock-in-transaction'] } });
    for (const id of ['1', '2']) expect(await inTransaction(() => orders.pay(id))).toBe(id);
    expect(warnings).toEqual(['module-lock-in-transaction']);
  });

  it('only causes a warning with a read lock or a permit', async () => {
    const { orders } = await start();
    await inTransaction(() => orders.read('1').then(() => orders.export()));
    expect(warnings).toEqual([BESIDE, BESIDE]);
  });

  it('only causes a warning in detached()', async () => {
    const { orders } = await start();
    expect(await inTransaction(() => detached(() => orders.pay('1')))).toBe('1');
    expect(warnings).toEqual([BESIDE]);
  });

  it.each([
    ['emit', 'locked', [BESIDE, BESIDE]],
    ['emit', 'unlocked', [BESIDE]],
    ['emitAsync', 'locked', [BESIDE, BESIDE]],
    ['emitAsync', 'unlocked', [BESIDE]],
  ] as const)('only causes a warning under %s() in a handler that is %s', async (method, event, expected) => {
    const { orders, events } = await start();
    const paid = new Promise((resolve) => {
      void inTransaction(() => events[method](event, () => orders.pay('1').then(resolve, resolve)));
    });
    expect([await paid, warnings]).toEqual(['1', expected]);
  });

  it('is refused in a fenced transaction that has begun in detached()', async () => {
    const { orders } = await start();
    await expect(detached(() => insideTransaction({}, {}, () => orders.pay('1')))).rejects.toMatchObject(REFUSAL);
  });

  it('is refused in the own transaction of a job or a leader', async () => {
    const { orders, locks } = await start();
    const pay = () => inTransaction(() => orders.pay('1')).catch((error: unknown) => error);
    const inLeader = new Promise((resolve) => {
      void locks.lead('leader', ({ signal }) => Promise.all([once(signal, 'abort'), pay().then(resolve)]));
    });
    const inJob = new Promise((resolve) => locks.scheduleJob('job', { every: '1s' }, () => pay().then(resolve)));
    expect([await inLeader, await inJob]).toMatchObject([REFUSAL, REFUSAL]);
  });
});

describe('once() inside an open transaction', () => {
  const REFUSAL = refusalOf('job-in-transaction');

  it('is refused, and the task stays open', async () => {
    const { locks } = await start();
    await expect(inTransaction(() => locks.once('seed', () => 'inside'))).rejects.toMatchObject(REFUSAL);
    expect(await locks.once('seed', () => inTransaction(() => 'around'))).toBe('around');
  });

  it('is refused in a fenced transaction without LockModule, but not in detached() or afterCommit()', async () => {
    const locks = new FakeLocks().locks;
    const results: unknown[] = [];
    await insideTransaction({}, {}, async () => {
      await expect(locks.once('inside', () => 'inside')).rejects.toMatchObject(REFUSAL);
      results.push(await detached(() => locks.once('detached', () => 'detached')));
      afterCommit(async () => results.push(await locks.once('after', () => 'after')));
    });
    expect([results, warnings]).toEqual([['detached', 'after'], []]);
  });

  it('only causes a warning in an event handler, or if `strict` allows it', async () => {
    const { locks, events } = await start();
    await inTransaction(() => events.emitAsync('unlocked', () => locks.once('seed', () => 'handled')));
    expect(await locks.once('seed', () => 'again')).toBeUndefined();
    await app.close();

    const allowing = await start({ strict: { allow: ['job-in-transaction'] } });
    expect(await inTransaction(() => allowing.locks.once('other', () => 'allowed'))).toBe('allowed');
    expect(warnings).toEqual(['module-lock-beside-transaction', 'job-in-transaction']);
  });
});
