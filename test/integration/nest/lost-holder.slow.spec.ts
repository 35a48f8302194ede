import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Controller, type INestApplicationContext, Injectable, Post } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { TypeOrmModule } from '@nestjs/typeorm';
import { concat, defer, finalize, lastValueFrom, NEVER, Observable, of, retry, Subject, tap } from 'rxjs';
import request from 'supertest';
import { DataSource } from 'typeorm';
import { afterCommit, currentLease, type Lease, Locked, LockService, memory, UseLock } from 'nestjs-locked';
import { fenceTableDdl } from 'nestjs-locked/fencing';
import { fencedTransaction } from 'nestjs-locked/typeorm';
import { listScopes, runAsSeparateCaller } from '../../../lib/core/lease/lease-scope.js';
import type { HeldLease } from '../../../lib/core/lease/held-lease.js';
import { sqliteDriver } from '../../support/clients/sqlite-engines.js';
import { Gate } from '../../support/gate.js';
import { boot, getResultOrCode, serve } from '../../support/nest/application.js';

type Work = () => unknown;

/** Ends the lease of the calling holder, as `maxHold` does. */
const loseLease = (key = 'counter'): void => (currentLease(key) as HeldLease).loseAndFreeKey('maxHold');

@Injectable()
class Counter {
  constructor(private readonly db: DataSource) {}

  async read(): Promise<number> {
    const [row] = await this.db.query<{ n: number }[]>('SELECT n FROM counter');
    return row!.n;
  }

  @Locked('counter', { maxHold: '300ms' })
  async addSlowly(afterRead: Work): Promise<void> {
    const n = await this.read();
    await afterRead();
    await this.store(n + 1);
  }

  @Locked('counter')
  async add(): Promise<void> {
    await this.store((await this.read()) + 1);
  }

  @Locked('counter', { transaction: true })
  async store(n: number): Promise<string> {
    await this.db.query('UPDATE counter SET n = ?', [n]);
    return 'stored';
  }

  @Locked('counter')
  async locked(work: Work): Promise<unknown> {
    return await work();
  }

  @Locked('counter', { transaction: true })
  async inTransaction(work: Work): Promise<unknown> {
    return await work();
  }

  @Locked(['counter', 'other'])
  observe(work: Work): Observable<unknown> {
    return defer(async () => await work());
  }

  @Locked('<key>')
  feed(key: string, createSource: (key: string) => Observable<unknown>): Observable<unknown> {
    return createSource(key);
  }

  @Locked('counter')
  stream(start: Work): Promise<Readable> {
    start();
    return Promise.resolve(new Readable({ read: () => undefined }));
  }
}

describe.each([true, false])('a holder that has lost its lease, with strict: %s', (strict) => {
  let folder: string;
  let app: INestApplicationContext;
  let counter: Counter;
  let locks: LockService;
  const store = () => getResultOrCode(() => counter.store(7));

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'lost-holder-'));
    const database = TypeOrmModule.forRoot({
      type: 'better-sqlite3',
      driver: sqliteDriver(),
      database: join(folder, 'counter.db'),
      enableWAL: true,
      migrationsRun: true,
      migrations: [
        class Tables1767312000000 {
          async up(runner: DataSource): Promise<void> {
            await runner.query(fenceTableDdl('sqlite'));
            await runner.query('CREATE TABLE counter AS SELECT 0 AS n');
          }
        },
      ],
    });
    app = await boot(
      { imports: [database, EventEmitterModule.forRoot()], providers: [Counter] },
      { backend: memory(), joinRepositories: true, strict },
    );
    [counter, locks] = [app.get(Counter), app.get(LockService)];
  });

  afterEach(async () => {
    await app.close();
    await rm(folder, { recursive: true, force: true });
  });

  it('does not overwrite the writes of later holders', async () => {
    const gate = new Gate();
    const slow = getResultOrCode(() => counter.addSlowly(() => gate.pass()));
    await gate.entered;
    await Promise.all([counter.add(), counter.add(), counter.add()]);
    gate.open();
    expect([await slow, await counter.read()]).toEqual(['LOCK_LOST', 3]);
  });

  it('is not done as once() if it catches the error of its own fencing check', async () => {
    const db = app.get(DataSource);
    const task = async (lease: Lease): Promise<void> => {
      // Imitates a newer holder, of which this process knows nothing.
      await db.query(`INSERT INTO nestjs_locked_fences VALUES ('task', 'memory', ${lease.token + 1n}, 0)`);
      await getResultOrCode(() => fencedTransaction(db, lease, () => counter.read()));
    };
    expect(await getResultOrCode(() => locks.once('task', task))).toBe('LOCK_STALE_TOKEN');
    expect(await locks.once('task', () => 'ran')).toBe('ran');
  });

  it('cannot undo its work in a catch block', async () => {
    const outcomes: unknown[] = [];
    await getResultOrCode(() =>
      counter.locked(async () => {
        loseLease();
        await counter.store(1).catch(async () => outcomes.push(await store()));
      }),
    );
    expect([outcomes, await counter.read()]).toEqual([['LOCK_LOST'], 0]);
  });

  it('lets the event loop run while it retries a joined method in its transaction', async () => {
    const outcomes: unknown[] = [];
    await getResultOrCode(() =>
      counter.inTransaction(async () => {
        loseLease();
        setImmediate(() => outcomes.push('turn'));
        while (!outcomes.includes('turn') && outcomes.length < 100) outcomes.push(await store());
      }),
    );
    expect(outcomes).toEqual(['turn', 'LOCK_LOST']);
  });

  it.each([
    ['emitAsync', 'LOCK_LOST'],
    ['emit', 'stored'],
  ] as const)('publishes with %s() to a listener whose call ends with %s', async (method, expected) => {
    const events = app.get(EventEmitter2);
    let outcome: Promise<unknown> | undefined;
    events.on('changed', () => void (outcome = store()));
    await getResultOrCode(() =>
      counter.locked(async () => {
        loseLease();
        await events[method]('changed');
        await outcome;
      }),
    );
    expect(await outcome).toBe(expected);
  });

  it('gives an afterCommit() callback its own lease, but not the line after it', async () => {
    const outcomes: unknown[] = [];
    await getResultOrCode(() =>
      counter.locked(async () => {
        await counter.inTransaction(() => {
          afterCommit(loseLease);
          afterCommit(async () => outcomes.push(await locks.using('other', store)));
        });
        outcomes.push(await store());
      }),
    );
    expect(outcomes).toEqual(['stored', 'LOCK_LOST']);
  });

  it('gives a task of its body its own lease during COMMIT', async () => {
    let runTask!: (work: Work) => unknown;
    let outcome: unknown;
    const beforeTransactionCommit = async (): Promise<void> => {
      runTask(loseLease);
      outcome = await runTask(() => getResultOrCode(() => counter.locked(() => 'ran')));
    };
    app.get(DataSource).subscribers.push({ beforeTransactionCommit });
    await getResultOrCode(() => counter.inTransaction(() => void (runTask = AsyncLocalStorage.snapshot())));
    expect(outcome).toBe('ran');
  });

  describe('in an Observable that the loss has stopped', () => {
    /** Returns a function that runs work as a promise of the Observable would. */
    async function stopObservable(lostKey = 'counter'): Promise<(work: Work) => unknown> {
      let resume!: (work: Work) => unknown;
      const source = counter.observe(() => {
        resume = AsyncLocalStorage.snapshot();
        loseLease(lostKey);
        return new Promise(() => undefined);
      });
      expect(await getResultOrCode(() => lastValueFrom(source))).toBe('LOCK_LOST');
      return resume;
    }

    it.each(['counter', 'other'])('cannot write after the loss of %s', async (key) => {
      const resume = await stopObservable(key);
      expect(await resume(store)).toBe('LOCK_LOST');
      expect(await resume(() => locks.using('unrelated', store))).toBe('LOCK_LOST');
    });

    it('cannot write if its own listener on the signal has ended it', async () => {
      let resume!: (work: Work) => unknown;
      const source = counter.feed('counter', () => {
        const values = new Subject();
        currentLease().signal.addEventListener('abort', () => values.complete());
        resume = AsyncLocalStorage.snapshot();
        queueMicrotask(loseLease);
        return values;
      });
      await getResultOrCode(() => lastValueFrom(source));
      expect(await resume(store)).toBe('LOCK_LOST');
    });

    it('leaves no scope behind when its subscriber continues on another key', async () => {
      let resume = AsyncLocalStorage.snapshot();
      const keepContext = tap(() => (resume = AsyncLocalStorage.snapshot()));
      const emitAndLose = (key: string) => concat(of(1), new Observable(() => loseLease(key)));
      for (const key of ['a', 'b', 'c'])
        await resume(() => getResultOrCode(() => lastValueFrom(counter.feed(key, emitAndLose).pipe(keepContext))));
      expect(resume(() => listScopes().length)).toBe(1);
    });

    it('cannot write in finalize()', async () => {
      let outcome: Promise<unknown> | undefined;
      const source = counter.feed('counter', () => {
        queueMicrotask(loseLease);
        return NEVER.pipe(finalize(() => void (outcome = store())));
      });
      expect([await getResultOrCode(() => lastValueFrom(source)), await outcome]).toEqual(['LOCK_LOST', 'LOCK_LOST']);
    });

    it('cannot write through the same method on another key', async () => {
      let resume!: (work: Work) => unknown;
      const stopped = counter.feed('counter', () => {
        resume = AsyncLocalStorage.snapshot();
        loseLease();
        return NEVER;
      });
      await getResultOrCode(() => lastValueFrom(stopped));
      expect(await resume(() => lastValueFrom(counter.feed('child', () => defer(store))))).toBe('LOCK_LOST');
    });

    it('leaves the tasks of its subscriber their own leases, unless they belong to an outer holder', async () => {
      const contexts: ((work: Work) => unknown)[] = [];
      const keepContext = tap(() => contexts.push(AsyncLocalStorage.snapshot()));
      const source = counter.feed('counter', () => {
        const lease = currentLease() as HeldLease;
        const inner = counter.feed('counter', () =>
          concat(of(1), new Observable(() => lease.loseAndFreeKey('maxHold'))),
        );
        return inner.pipe(keepContext);
      });
      await getResultOrCode(() => lastValueFrom(source.pipe(keepContext)));
      expect(await Promise.all(contexts.map((resume) => resume(store)))).toEqual(['LOCK_LOST', 'stored']);
    });

    it('leaves no scope behind when an event handler starts it again', async () => {
      let resume = await stopObservable();
      for (let restart = 0; restart < 5; restart++) {
        const previous = resume;
        resume = (await previous(() => runAsSeparateCaller(stopObservable))) as typeof resume;
      }
      expect(resume(() => listScopes().length)).toBe(2);
    });

    it('can be retried by its subscriber', async () => {
      let attempts = 0;
      const source = counter.observe(() => {
        if (++attempts === 1) loseLease();
        return counter.store(attempts);
      });
      expect(await lastValueFrom(source.pipe(retry(1)))).toBe('stored');
      expect(await counter.read()).toBe(2);
    });

    it('can start again from its own async context, which it then leaves behind', async () => {
      const resume = await stopObservable();
      const source = counter.observe(() => [listScopes().length, AsyncLocalStorage.snapshot()]);
      const [scopes, runLater] = (await resume(() => lastValueFrom(source))) as [number, (work: Work) => unknown];
      expect([scopes, await runLater(store)]).toEqual([1, 'stored']);
    });
  });

  it('gives a task its own lease if its Observable had ended before the loss was noticed', async () => {
    let runLater!: (work: Work) => unknown;
    const source = counter.feed('counter', () => {
      runLater = AsyncLocalStorage.snapshot();
      // Imitates a stall, which the release notices.
      const lease = currentLease() as HeldLease;
      lease.verify = (): undefined => {
        lease.loseAndFreeKey('expired');
      };
      return of(1);
    });
    expect(await getResultOrCode(() => lastValueFrom(source))).toBe('LOCK_LOST');
    expect(await runLater(store)).toBe('stored');
  });

  it('cannot write from a stream that the loss has destroyed', async () => {
    let resume!: (work: Work) => unknown;
    const stream = await counter.stream(() => (resume = AsyncLocalStorage.snapshot()));
    resume(loseLease);
    await once(stream, 'error');
    await counter.add();
    expect([await resume(store), await counter.read()]).toEqual(['LOCK_LOST', 1]);
  });
});

it('refuses the nested call of a @UseLock handler that has lost its lease', async () => {
  const outcomes: unknown[] = [];

  @Controller()
  class Orders {
    constructor(private readonly locks: LockService) {}

    @Post()
    @UseLock(() => 'counter')
    async place(): Promise<void> {
      loseLease();
      outcomes.push(await getResultOrCode(() => this.locks.using('counter', () => 'ran')));
    }
  }

  const app = await serve({ controllers: [Orders] });
  try {
    await request(app.getHttpServer()).post('/').expect(500);
    expect(outcomes).toEqual(['LOCK_LOST']);
  } finally {
    await app.close();
  }
});
