import { AsyncResource } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import { Controller, type INestApplicationContext, Module } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { NestFactory } from '@nestjs/core';
import { ClientProxyFactory, EventPattern, Transport } from '@nestjs/microservices';
import {
  afterCommit,
  currentLease,
  detached,
  Locked,
  LockModule,
  LockService,
  LockUsageError,
  memory,
} from 'nestjs-locked';
import { bindLocks } from 'nestjs-locked/testing';
import { currentTransaction, fencedTransaction } from 'nestjs-locked/typeorm';
import { DataSource, type EntityManager, type EntitySubscriberInterface, EntitySchema } from 'typeorm';
import type { HeldLease } from '../../../../../lib/core/lease/held-lease.js';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { createStock, FencingFixture, readSold, Stock } from '../../../../support/fencing/fencing.fixture.js';
import {
  type Bank,
  caught,
  decline,
  DECLINED,
  defineBank,
  type Work,
} from '../../../../support/fixtures/unit-of-work.fixture.js';
import { freePorts } from '../../../../support/free-ports.js';
import { Gate } from '../../../../support/gate.js';
import { boot } from '../../../../support/nest/application.js';
import { refusalOf } from '../../../../support/refusal-of.js';

const Line = new EntitySchema<{ id: number; deletedAt?: Date | null }>({
  name: 'line',
  columns: { id: { type: 'int', primary: true }, deletedAt: { type: 'timestamp', deleteDate: true, nullable: true } },
});

@Module({})
class AppModule {}

const warnings = captureWarnings();

let fixture: FencingFixture;
let dataSource: DataSource;
let app: INestApplicationContext;
let bank: Bank;
let locks: LockService;
let id: number;
let log: unknown[];

const sold = () => readSold(dataSource, id);
const sell = (manager = currentTransaction()) => manager.increment(Stock, { id }, 'sold', 1);
const onCommit = (entry: string) => () => afterCommit(() => log.push(entry));
const subscribe = (subscriber: EntitySubscriberInterface) => dataSource.subscribers.push(subscriber);
const provideDataSource = () => ({ provide: DataSource, useValue: dataSource });

function useApp(joinRepositories: boolean, options = {}): void {
  beforeEach(async () => {
    const Service = defineBank();
    const metadata = { imports: [EventEmitterModule.forRoot()], providers: [Service, provideDataSource()] };
    app = await boot(metadata, { backend: memory({ singleProcess: true }), joinRepositories, ...options });
    [bank, locks, log] = [app.get(Service), app.get(LockService), []];
    ({ id } = await createStock(dataSource));
  });
  afterEach(async () => {
    dataSource.subscribers.length = 0;
    await app.close();
    await dataSource.query('DELETE FROM nestjs_locked_fences; DELETE FROM line');
  });
}

/** Runs `work` in a listener that `emit()` does not wait for, and returns its result. */
function emit(work: Work): Promise<unknown> {
  return new Promise((resolve) => {
    app.get(EventEmitter2).once('event', () => resolve(work()));
    app.get(EventEmitter2).emit('event');
  });
}

beforeAll(async () => {
  fixture = await FencingFixture.start('postgres');
  const options = { url: fixture.server!.adminUrl, entities: [Stock, Line], cache: true, synchronize: true };
  dataSource = await fixture.open(options);
}, 120_000);
afterAll(() => fixture.stop());

describe.each([true, false])('a transaction of TypeORM with joinRepositories: %s', (joins) => {
  useApp(joins);
  const manager = (): EntityManager => (joins ? dataSource.manager : currentTransaction());
  const write = () => sell(manager());
  const read = async (cache: number | false = false) =>
    (await manager().findOneOrFail(Stock, { where: { id }, cache })).sold;

  it('sends no statement to join a method, and does not warn', async () => {
    await bank.transfer(async () => {
      subscribe({ beforeQuery: ({ query }) => void log.push(query.split(' ')[0]) });
      await Promise.all([bank.debit(write), bank.credit(write)]);
      expect(log).toEqual(['UPDATE', 'UPDATE']);
    });
    expect([await sold(), warnings]).toEqual([2, []]);
  });

  it('lets a method join fencedTransaction(), which itself never joins', async () => {
    const run = (work: () => Promise<unknown>) =>
      fencedTransaction(dataSource, currentLease(), { joinRepositories: joins }, work);
    await locks.using('a', () => run(() => bank.debit(write).then(onCommit('commit'))));
    await expect(bank.debit(() => run(write))).rejects.toThrow(/already open.*Only a @Locked method/);
    expect([await sold(), log]).toEqual([1, ['commit']]);
  });

  it.each([
    ['none has joined', decline, refusalOf('fencing-call-after-rollback')],
    ['another has joined', () => bank.debit(decline), { cause: DECLINED }],
  ])('refuses a method during ROLLBACK if %s', async (_, fail, refusal) => {
    const gate = new Gate();
    subscribe({ beforeTransactionRollback: () => gate.pass() });
    let late: Promise<unknown> | undefined;
    const call = bank.transfer(() => {
      late = gate.entered.then(() => caught(bank.credit(write)));
      void gate.entered.then(() => gate.open());
      return fail();
    });
    await expect(call).rejects.toBe(DECLINED);
    expect([await late, await sold()]).toMatchObject([refusal, 0]);
  });

  describe.each(['ROLLBACK', 'COMMIT'])('while %s waits only for a save(), a late method does not join', (end) => {
    async function callLate(method: () => Promise<unknown>): Promise<unknown[]> {
      const gate = new Gate();
      subscribe({ afterInsert: () => gate.pass() });
      let late: Promise<unknown> | undefined;
      const call = bank.transfer(() => {
        late = caught(gate.entered.then(method));
        void gate.entered.then(() => setImmediate()).then(() => gate.open());
        void caught(manager().save(Line, { id: 1 }));
        return end === 'COMMIT' ? 'done' : decline();
      });
      expect(await caught(call)).toBe(end === 'COMMIT' ? 'done' : DECLINED);
      return [await late, await sold(), await dataSource.manager.count(Line)];
    }

    it.each([
      ['on the same key', () => callLate(() => bank.credit(write))],
      ['with `wait: 0`', () => callLate(() => bank.withoutWait('b', write))],
      ['under an enclosing lock', () => locks.using('a', () => callLate(() => bank.withoutWait('a', write)))],
    ])('%s, and is refused only after a failure', async (_, run) => {
      const refused = [refusalOf('fencing-call-after-rollback'), 0, 0];
      expect(await run()).toMatchObject(end === 'COMMIT' ? [{ affected: 1 }, 1, 1] : refused);
    });

    it('under a lock of its task, and commits separately', async () => {
      const outcome = await callLate(() => locks.using('c', () => bank.withoutWait('c', write)));
      expect(outcome).toMatchObject([{ affected: 1 }, 1, end === 'COMMIT' ? 1 : 0]);
    });

    it('before a later call on its key', async () => {
      await callLate(async () => {
        const first = bank.withoutWait('c', write);
        await setImmediate();
        log.push(await locks.using('c', () => detached(sold)));
        return await first;
      });
      expect(log).toEqual([1]);
    });
  });

  it('delays ROLLBACK for a slower joined call', async () => {
    const slow = async () =>
      log.push(
        await write()
          .then(write)
          .then(write)
          .then(() => read()),
      );
    await expect(
      bank.transfer(() => Promise.all([bank.credit(slow), bank.debit(() => read().then(decline))])),
    ).rejects.toBe(DECLINED);
    expect([await sold(), log, warnings]).toEqual([0, [3], []]);
  });

  it('rejects a joined call that ROLLBACK has waited for, so that its caller stores nothing more', async () => {
    let branch!: Promise<unknown>;
    await caught(bank.transfer(() => Promise.all([(branch = bank.credit(write).then(write)), decline()])));
    expect([await caught(branch), await sold(), warnings]).toMatchObject([{ cause: DECLINED }, 0, []]);
  });

  it("lets a save() that ROLLBACK has waited for resolve only if its caller's next write is refused", async () => {
    let branch!: Promise<unknown>;
    const save = () => manager().save(Line, { id: 1 });
    await caught(bank.transfer(() => Promise.all([(branch = save().then(write)), decline()])));
    const expected = joins
      ? [refusalOf('fencing-write-after-rollback'), [expect.stringContaining('was rolled back too')]]
      : [{ cause: DECLINED }, []];
    expect([await caught(branch), warnings]).toMatchObject(expected);
    expect([await sold(), await dataSource.manager.count(Line)]).toEqual([0, 0]);
  });

  it('stops waiting after one lease length, and refuses the queries and inner calls that follow', async () => {
    const gate = new Gate();
    subscribe({ afterTransactionRollback: () => gate.open() });
    let inner!: Promise<unknown>;
    const endless = async () => {
      // The queries keep the server's idle timeout away.
      while (
        !((await caught(dataSource.manager.query('SELECT pg_sleep(0.05)').then(write))) instanceof LockUsageError)
      );
      await gate.pass();
      log.push(await caught(sell(dataSource.manager)), await caught(bank.debit(write)));
    };
    const late = { message: expect.stringMatching(/still running 2000 ms/) };
    await expect(bank.shortLease(() => void (inner = caught(bank.credit(endless))))).rejects.toMatchObject(late);
    expect([await inner, await sold(), log]).toMatchObject([late, 0, [late, late]]);
  });

  it('forgets the failure and the callbacks of a savepoint that has rolled back', async () => {
    await bank.transfer(async () => {
      await caught(manager().transaction(() => bank.debit(() => write().then(onCommit('undone')).then(decline))));
      await manager().transaction(() => bank.debit(() => write().then(onCommit('released'))));
    });
    expect([await sold(), log, warnings]).toEqual([1, ['released'], []]);
  });

  it('rolls back if the error is caught inside the savepoint', async () => {
    const call = bank.transfer(() => manager().transaction(() => caught(bank.debit(() => write().then(decline)))));
    await expect(call).rejects.toMatchObject({ cause: DECLINED });
    expect(await sold()).toBe(0);
  });

  it('stores nothing of a joined call that outlives the rollback of its savepoint', async () => {
    const gate = new Gate();
    const both = () => Promise.all([bank.credit(() => gate.pass().then(write)), gate.entered.then(decline)]);
    const result = await caught(bank.transfer(() => caught(manager().transaction(both)).then(() => gate.open())));
    expect([await sold(), result]).toMatchObject([0, joins ? undefined : { code: 'LOCK_USAGE' }]);
  });

  it('waits for save(), softRemove(), recover() and remove()', async () => {
    const lines = [{ id: 1 }, { id: 2 }, { id: 3 }];
    for (const method of ['save', 'softRemove', 'recover', 'remove']) {
      await bank.debit(() => void manager().getRepository(Line)[method as 'save'](lines, { chunk: 1 }));
      log.push(await dataSource.manager.count(Line));
    }
    expect(log).toEqual([3, 0, 3, 0]);
  });

  it('rolls back if a save() fails after the method has returned', async () => {
    subscribe({ afterInsert: decline });
    await expect(bank.debit(() => void caught(manager().save(Line, { id: 1 })))).rejects.toMatchObject({
      cause: DECLINED,
    });
    expect(await dataSource.manager.count(Line)).toBe(0);
  });

  it('does not wait for a query runner', async () => {
    await bank.shortLease(() => sell().then(() => dataSource.createQueryRunner()));
    expect(await sold()).toBe(1);
  });

  it('neither fills nor reads the query cache', async () => {
    const readCached = async () =>
      (await dataSource.manager.findOneOrFail(Stock, { where: { id }, cache: 600_000 })).sold;
    await bank.debit(() => read(600_000).then(readCached).then(write));
    expect(await readCached()).toBe(1);
    await bank.debit(write);
    expect(await bank.debit(async () => [await read(600_000), await readCached()])).toEqual([2, 2]);
    expect([await readCached(), warnings]).toEqual([1, []]);
  });

  describe('refresh()', () => {
    const values = new Map<string, unknown>();
    const cache = {
      get: (key: string) => Promise.resolve(values.get(key)),
      set: (key: string, value: unknown) => Promise.resolve(values.set(key, value)),
    };
    const refresh = (load: Work) => locks.refresh(cache, `sold:${id}`, { fresh: '1h' }, load);

    it('neither stores nor shares a value that depends on uncommitted writes', async () => {
      const gate = new Gate();
      const call = bank.debit(async () => {
        await write();
        log.push(await refresh(() => gate.pass().then(() => read())));
        await decline();
      });
      await gate.entered;
      const waiting = refresh(sold);
      await setImmediate();
      gate.open();
      await caught(call);
      expect([log, await waiting, await refresh(decline), warnings]).toEqual([[1], 0, 0, []]);
    });

    it('shares the error of a loader whose own transaction has rolled back', async () => {
      const load = () =>
        bank.debit(() =>
          write()
            .then(() => log.push('load'))
            .then(decline),
        );
      const results = await Promise.all([caught(refresh(load)), caught(refresh(load))]);
      expect([results, log]).toEqual([[DECLINED, DECLINED], ['load']]);
    });

    it.each<[string, Work]>([
      ['runs before the first write', () => refresh(() => read()).then(write)],
      ['does not query', () => write().then(() => refresh(() => 0))],
    ])('stores the value of a loader that %s', async (_, work) => {
      await bank.debit(work);
      expect(await refresh(decline)).toBe(0);
    });
  });

  it('does not warn about ordinary locks, reads and events', async () => {
    app.get(EventEmitter2).on('awaited', sold as Work);
    const work = async (outer: EntityManager) => {
      await read();
      await emit(sold);
      await locks.using('c', () => read());
      await locks.using('a', write);
      await locks.using('before', write);
      await locks.using('shared', { mode: 'shared' }, write);
      await locks.using('permit', { permits: 2 }, write);
      await outer.count(Stock);
      await detached(sold);
      await app.get(EventEmitter2).emitAsync('awaited');
      afterCommit(() => emit(sold).then(() => sell(dataSource.manager)));
    };
    await locks.using('before', () => dataSource.transaction((outer) => bank.debit(() => work(outer))));
    expect([await sold(), warnings]).toEqual([5, []]);
  });

  it('warns once if a commit subscriber misses a nested transaction', async () => {
    subscribe({ afterTransactionCommit: () => undefined });
    await bank.debit(() => manager().save(Line, { id: 1 }));
    expect(warnings).toEqual([]);
    for (let i = 0; i < 2; i++) await bank.debit(() => manager().transaction(write));
    expect(warnings).toEqual(joins ? [expect.stringMatching(/\.debit began a nested.*afterCommit/)] : []);
  });
});

describe.each([true, false])('a transaction of TypeORM with `strict: false` and joinRepositories: %s', (joins) => {
  useApp(joins, { strict: false });
  const write = () => sell(joins ? dataSource.manager : currentTransaction());

  const INNER_LOCK = /\.debit wrote .* taken after BEGIN.*Add the key/;
  it.each<[string, (round: number) => Promise<unknown>, ...RegExp[]]>([
    ['a write under using()', () => bank.debit(() => locks.using('c', write)), INNER_LOCK],
    [
      'a write under @Locked',
      () => bank.debit(() => bank.lockOnly('c', write)),
      /lockOnly acquires its lock inside/,
      INNER_LOCK,
    ],
    [
      'a write under once()',
      (round) => bank.debit(() => locks.once(`c:${round}`, write)),
      ...(joins ? [/once\(\) was called inside/] : []),
      INNER_LOCK,
    ],
    [
      "a write on the caller's transaction",
      () => dataSource.transaction((outer) => bank.debit(() => sell(outer))),
      /\.debit wrote on its caller's.*Lock all keys/,
    ],
    [
      "a handler's read after a write",
      () => bank.debit(() => write().then(() => emit(sold))),
      /\.debit started an event handler.*afterCommit/,
    ],
  ])('warns once about %s', async (_, call, ...messages) => {
    for (const round of [1, 2]) await call(round);
    expect(warnings).toEqual(messages.map((message): unknown => expect.stringMatching(message)));
  });
});

describe('a callback of afterCommit()', () => {
  useApp(true);

  it('runs if the call fails after COMMIT', async () => {
    class Strict {
      @Locked('strict', { transaction: true, onLost: 'throw' })
      async run(): Promise<void> {
        const lease = currentLease() as HeldLease;
        subscribe({ afterTransactionCommit: () => lease.loseAndFreeKey('shutdown') });
        await sell().then(onCommit('commit'));
      }
    }
    await expect(bindLocks(new Strict(), locks).run()).rejects.toMatchObject({ code: 'LOCK_LOST', completed: true });
    expect([await sold(), log]).toEqual([1, ['commit']]);
  });

  it('does not run if the reply to COMMIT is lost, which a subscriber imitates', async () => {
    subscribe({ afterQuery: ({ query }) => (query.endsWith('COMMIT') ? decline() : undefined) });
    await expect(bank.debit(() => sell().then(onCommit('commit')))).rejects.toThrow('declined');
    expect([await sold(), log]).toEqual([1, []]);
  });

  it("runs after its method's release, but before the release of an outer lock", async () => {
    const isFree = (key: string) =>
      caught(detached(() => locks.using(key, { wait: 0 }, () => true))).then((result) => result === true);
    const check = () => afterCommit(async () => log.push(await isFree('a'), await isFree('b')));
    await locks.using('a', () => bank.credit(check));
    expect(log).toEqual([false, true]);
  });

  it('runs after a job has recorded its tick', async () => {
    await bank.job(() => afterCommit(async () => log.push(await locks.jobStatus('interest'))));
    expect(log).toMatchObject([{ lastRun: { outcome: 'done' }, running: undefined }]);
  });

  it.each<[string, (register: Work) => Promise<unknown>]>([
    ['a method', (register) => bank.transfer(register)],
    ['a job', (register) => bank.job(register)],
    ['a reentrant call that is not awaited', (register) => locks.using('b', () => void bank.credit(register))],
    ['a late task', async (register) => ((await bank.debit(() => AsyncResource.bind(register))) as Work)()],
  ])('of %s delays the shutdown', async (_, start) => {
    const gate = new Gate();
    const call = start(() => afterCommit(() => gate.pass().then(() => log.push('callback'))));
    await gate.entered;
    const closing = app.close().then(() => log.push('closed'));
    // Without the callback, the shutdown needs no I/O, and would overtake these queries.
    for (let i = 0; i < 10; i++) await sold();
    gate.open();
    await Promise.all([call, closing]);
    expect(log).toEqual(['callback', 'closed']);
  });

  it('runs after a consumer and its joined call have committed', async () => {
    const done = new Gate();
    @Controller()
    class Consumer {
      @EventPattern('paid')
      @Locked('order', { transaction: true })
      async onPaid(isInner: boolean): Promise<void> {
        await sell();
        if (isInner) return;
        await this.onPaid(true);
        const lease = currentLease();
        afterCommit(async () => log.push(lease.state, await sold()));
        afterCommit(() => done.open());
      }
    }
    const imports = [LockModule.forRoot({ backend: memory({ singleProcess: true }) })];
    const root = { module: AppModule, imports, controllers: [Consumer], providers: [provideDataSource()] };
    const tcp = { transport: Transport.TCP, options: { host: '127.0.0.1', port: (await freePorts(1))[0]! } } as const;
    const server = await NestFactory.createMicroservice(root, { ...tcp, logger: ['error'] });
    const client = ClientProxyFactory.create(tcp);
    try {
      await server.listen();
      client.emit('paid', false);
      await done.opened;
      expect(log).toEqual(['released', 2]);
    } finally {
      await client.close();
      await server.close();
    }
  });
});

describe('a shutdown with a long drain', () => {
  useApp(true, { shutdown: { drain: '1h' } });

  it('does not wait for an ended job that was revoked during BEGIN', async () => {
    const [begin, rollback] = [new Gate(), new Gate()];
    subscribe({
      afterQuery: async ({ query }) => {
        if (!query.includes('nestjs_locked_fences')) return;
        (currentLease() as HeldLease).revokeGracefully('stuck');
        await begin.pass();
      },
      afterTransactionRollback: () => rollback.open(),
    });
    await caught(bank.job(() => sell()));
    begin.open();
    await rollback.opened;
    await expect(app.close()).resolves.toBeUndefined();
  });
});

describe('a shutdown whose drain has ended', () => {
  useApp(true, { shutdown: { drain: 0 } });

  it('does not wait for the callbacks of any call on a lease', async () => {
    const gates = [new Gate(), new Gate()];
    const calls: Promise<unknown>[] = [];
    await locks.using('b', () => calls.push(...gates.map((gate) => bank.credit(() => afterCommit(() => gate.pass())))));
    await Promise.all(gates.map(({ entered }) => entered));
    await expect(app.close()).resolves.toBeUndefined();
    for (const gate of gates) gate.open();
    await Promise.all(calls);
  });
});
