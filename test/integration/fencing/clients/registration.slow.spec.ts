import { jest } from '@jest/globals';
import { type EntityManager, EntitySchema, MikroORM, RequestContext } from '@mikro-orm/postgresql';
import { type INestApplicationContext, Injectable, Logger, Module, type ModuleMetadata } from '@nestjs/common';
import { Interval } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { drizzle, type NodePgDatabase } from 'drizzle-orm/node-postgres';
import { Kysely, SqliteDialect } from 'kysely';
import Database from 'libsql';
import { createPool } from 'mysql2';
import { Client, Pool } from 'pg';
import postgres, { type TransactionSql } from 'postgres';
import { Locked, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import * as fencing from 'nestjs-locked/fencing';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { boot } from '../../../support/nest/application.js';
import { refusalOf } from '../../../support/refusal-of.js';

allowWarnings(/\[ExceptionHandler\] LockOptionsError/);

// With a static import, Jest reports a cycle when nestjs-cls calls `require()` on NestJS.
const { ClsModule } = await import('nestjs-cls');
const { ClsPluginTransactional, Transactional, TransactionHost } = await import('@nestjs-cls/transactional');
const { TransactionalAdapterDrizzleOrm } = await import('@nestjs-cls/transactional-adapter-drizzle-orm');

const { currentTransaction, fencedTransaction, pgTransactions } = fencing;
const WITHDRAW = 'UPDATE accounts SET balance = balance - 10 WHERE id = 1';
const INSIDE_TRANSACTION = refusalOf('module-lock-in-transaction');

type Work = () => Promise<unknown>;

@Injectable()
class Service {
  @Locked('account:1', { transaction: true })
  async fenced(work: Work): Promise<unknown> {
    return await work();
  }

  @Locked('other')
  async lockOnly(): Promise<void> {
    await Promise.resolve();
  }
}

@Module({})
class DatabaseModule {}

const bank = useBank('postgres');
let pool: Pool;
let warnings: string[];
let app: INestApplicationContext | undefined;

async function start(transactions: LockModuleOptions['transactions'], metadata: ModuleMetadata = {}): Promise<Service> {
  const providers = [Service, ...(metadata.providers ?? [])];
  app = await boot({ ...metadata, providers }, { backend: memory(), transactions });
  return app.get(Service);
}

beforeEach(() => {
  pool = new Pool({ connectionString: bank.url });
  warnings = [];
  jest.spyOn(Logger.prototype, 'warn').mockImplementation((message: unknown) => void warnings.push(String(message)));
});

afterEach(async () => {
  jest.restoreAllMocks();
  await app?.close();
  app = undefined;
  await pool.end();
});

describe('the `transactions` option', () => {
  it('gives `transaction: true` the default client, and a name the client of that name', async () => {
    const ledger = pgTransactions(new Pool({ connectionString: bank.url, allowExitOnIdle: true, maxUses: 1 }));
    class Ledger {
      @Locked('ledger', { transaction: 'ledger' })
      async book(): Promise<void> {
        expect(() => currentTransaction(pool)).toThrow(/no open transaction on this client/);
        await currentTransaction(ledger).query(WITHDRAW);
      }
    }
    const service = await start({ default: pgTransactions(pool), ledger }, { providers: [Ledger] });
    await service.fenced(() => currentTransaction(pool).query(WITHDRAW));
    await app?.get(Ledger).book();
    expect(await bank.balances()).toEqual([80, 100, 100]);
    expect(warnings).toEqual([]);
  });

  it('commits the tick of a job once', async () => {
    class Job {
      @Interval(3_600_000)
      @Locked('fee', { once: 'tick', transaction: true })
      async charge(): Promise<void> {
        await currentTransaction(pool).query(WITHDRAW);
      }
    }
    await start(pgTransactions(pool), { providers: [Job] });
    await app?.get(Job).charge();
    await expect(app?.get(LockService).runJob('fee')).rejects.toMatchObject({ code: 'LOCK_STALE_TOKEN' });
    expect(await bank.balances()).toEqual([90, 100, 100]);
  });

  it('hides the transaction from a task that outlives it', async () => {
    const service = await start(pgTransactions(pool));
    let resume = (): void => undefined;
    let late: Promise<unknown> | undefined;
    await service.fenced(async () => {
      late = new Promise<void>((resolve) => (resume = resolve)).then(() => currentTransaction(pool));
      await Promise.resolve();
    });
    resume();
    await expect(late).rejects.toThrow(/no open transaction/);
  });

  it('refuses a lock that is acquired inside the transaction', async () => {
    const service = await start(pgTransactions(pool));
    await service.lockOnly();
    await expect(service.fenced(() => service.lockOnly())).rejects.toMatchObject(INSIDE_TRANSACTION);
  });

  it('warns at startup if the fence table is missing', async () => {
    await bank.query('ALTER TABLE nestjs_locked_fences RENAME TO renamed');
    try {
      await start(pgTransactions(pool));
    } finally {
      await bank.query('ALTER TABLE renamed RENAME TO nestjs_locked_fences');
    }
    expect(warnings).toEqual([
      expect.stringMatching(/Service\.fenced will fail.*does not exist.*fenceTableDdl\('postgres'\)/),
    ]);
  });

  it('starts while the database is down, and reports that in the call', async () => {
    const transaction = () => Promise.reject(Object.assign(new Error('down'), { code: 'ECONNREFUSED' }));
    const service = await start({ ...pgTransactions(pool), transaction });
    expect(warnings).toEqual([]);
    await expect(service.fenced(() => Promise.resolve())).rejects.toMatchObject({
      code: 'LOCK_BACKEND',
      transient: true,
    });
  });

  it('refuses SQLite, at startup and in the call', async () => {
    const database = new Database(':memory:');
    const db = new Kysely({ dialect: new SqliteDialect({ database }) });
    const service = await start(fencing.kyselyTransactions(db, database));
    expect(warnings).toEqual([expect.stringMatching(/On SQLite, use TypeORM or guard\(\)/)]);
    await expect(service.fenced(() => Promise.resolve())).rejects.toThrow(/On SQLite/);
  });

  it('refuses a client whose queries run outside a transaction, before the method runs', async () => {
    const service = await start({
      client: pool,
      transaction: (work: (tx: unknown) => Promise<unknown>) => work(pool),
      query: (_, sql) => pool.query(sql),
    });
    await expect(service.fenced(() => pool.query(WITHDRAW))).rejects.toThrow(/in a real transaction/);
    expect(await bank.balances()).toEqual([100, 100, 100]);
  });

  it("accepts the guide's adapter for a client that is not listed", async () => {
    const sql = postgres(bank.url);
    const client: fencing.TransactionClient<TransactionSql> = {
      client: sql,
      transaction: (work) => sql.begin(work),
      query: (tx, text) => tx.unsafe(text),
    };
    await (await start(client)).fenced(() => currentTransaction(client).unsafe(WITHDRAW));
    await sql.end();
    expect(await bank.balances()).toEqual([90, 100, 100]);
  });

  it('names the option if a method has no client', async () => {
    await expect(start(undefined)).rejects.toThrow(/Service\.fenced refers to.*`transactions` option/);
  });

  it.each<[string, () => unknown]>([
    ['a client that is not wrapped', () => drizzle(pool)],
    ['the same, by name', () => ({ default: pool })],
    ['a missing client', () => ({ default: undefined })],
    ['null', () => null],
    ['an array', () => [pgTransactions(pool)]],
  ])('rejects %s', async (_, create) => {
    await expect(start(create() as never)).rejects.toThrow(/`transactions` must be the result of a function/);
  });

  it.each<[string, () => unknown, RegExp]>([
    ['a single pg connection', () => pgTransactions(new Client() as never), /Pool of pg/],
    ['Drizzle on a single connection', () => fencing.drizzleTransactions(drizzle(new Client())), /needs a pool/],
    [
      'the callback pool of mysql2',
      () => fencing.mysql2Transactions(createPool(bank.url.replace('postgres', 'mysql')) as never),
      /mysql2\/promise/,
    ],
    [
      'Kysely without its pool',
      () => fencing.kyselyTransactions({ transaction() {}, executeQuery() {} }, undefined as never),
      /pool/,
    ],
    [
      'Drizzle on an imitation of postgres 3',
      () => fencing.drizzleTransactions({ transaction() {}, execute() {}, $client: { unsafe() {} } }),
      /version 4/,
    ],
    ['a client that was not injected', () => fencing.prismaTransactions(undefined as never), /expected a PrismaClient/],
    [
      'an unknown adapter of nestjs-cls',
      () => fencing.clsTransactions({ tx: null, withTransaction() {}, isTransactionActive() {} }),
      /Pass its client too/,
    ],
  ])('rejects %s', (_, create, message) => {
    expect(create).toThrow(message);
  });

  it('is not needed in a unit test, which supplies the transaction', async () => {
    const [prisma, tx] = [{}, {}];
    const calling = () => bindLocks(new Service()).fenced(() => Promise.resolve(currentTransaction(prisma)));
    expect(await fencing.insideTransaction(prisma, tx, calling)).toBe(tx);
    await expect(calling()).rejects.toThrow(/no open transaction/);
  });
});

describe('@nestjs-cls/transactional', () => {
  class Repository {
    @Transactional()
    async run(work: Work): Promise<unknown> {
      return await work();
    }
  }
  const repository = new Repository();
  const withdraw = async () => await (TransactionHost.getInstance().tx as unknown as NodePgDatabase).execute(WITHDRAW);

  async function startWithCls(): Promise<Service> {
    const providers = [{ provide: 'db', useValue: drizzle(pool) }];
    const adapter = new TransactionalAdapterDrizzleOrm({ drizzleInstanceToken: 'db' });
    const plugin = new ClsPluginTransactional({
      imports: [{ module: DatabaseModule, providers, exports: ['db'] }],
      adapter,
    });
    const host = await boot({ imports: [ClsModule.forRoot({ plugins: [plugin] })] });
    await host.close();
    return await start(fencing.clsTransactions(host.get(TransactionHost)));
  }

  it('runs nested @Transactional() methods in the fenced transaction', async () => {
    const service = await startWithCls();
    await service.fenced(() => repository.run(withdraw));
    const failing = service.fenced(() => repository.run(withdraw).then(() => Promise.reject(new Error('declined'))));
    await expect(failing).rejects.toThrow('declined');
    expect(await bank.balances()).toEqual([90, 100, 100]);
  });

  it('refuses a fenced transaction inside @Transactional(), and a lock there', async () => {
    const service = await startWithCls();
    await expect(repository.run(() => service.fenced(withdraw))).rejects.toThrow(/already open on this client/);
    await expect(repository.run(() => service.lockOnly())).rejects.toMatchObject(INSIDE_TRANSACTION);
  });
});

describe('MikroORM', () => {
  const Account = new EntitySchema<{ id: number; balance: number }>({
    name: 'Account',
    tableName: 'accounts',
    properties: { id: { type: 'integer', primary: true }, balance: { type: 'integer' } },
  });
  let orm: MikroORM;
  let em: EntityManager;

  beforeAll(async () => {
    orm = await MikroORM.init({ clientUrl: bank.url, entities: [Account] });
    em = orm.em;
  });
  afterAll(() => orm.close());

  it('reads an entity again that the request has loaded before, and a later flush does not undo the write', async () => {
    const service = await start(fencing.mikroOrmTransactions(em));
    await RequestContext.create(em, async () => {
      await em.findOneOrFail(Account, 1);
      await bank.query('UPDATE accounts SET balance = 20 WHERE id = 1');
      await service.fenced(async () => ((await em.findOneOrFail(Account, 1)).balance -= 5));
      await em.flush();
    });
    expect(await bank.balances()).toEqual([15, 100, 100]);
  });

  it('checks the lease after the flush', async () => {
    const lease = await createLocker().acquire('account:1');
    const writing = fencedTransaction(fencing.mikroOrmTransactions(em), lease, async (tx) => {
      tx.getEventManager().registerSubscriber({ afterUpdate: () => lease.release().then(() => undefined) });
      (await tx.findOneOrFail(Account, 1)).balance = 0;
    });
    await expect(writing).rejects.toThrow(/released/);
    expect(await bank.balances()).toEqual([100, 100, 100]);
  });

  it('refuses a fenced transaction inside em.transactional(), but not in a task that outlives it', async () => {
    const service = await start(fencing.mikroOrmTransactions(em));
    const fenced = () => service.fenced(() => Promise.resolve('ran'));
    await expect(em.transactional(fenced)).rejects.toThrow(/already open on this client/);
    let resume = (): void => undefined;
    const { late } = await em.transactional(() => ({
      late: new Promise<void>((resolve) => (resume = resolve)).then(fenced),
    }));
    resume();
    expect(await late).toBe('ran');
  });

  it('refuses a lock inside em.transactional(), without being registered', async () => {
    const service = await start(pgTransactions(pool), { providers: [{ provide: 'em', useValue: em }] });
    await service.lockOnly();
    await expect(em.transactional(() => service.lockOnly())).rejects.toMatchObject(INSIDE_TRANSACTION);
  });

  describe('in a test between em.begin() and em.rollback()', () => {
    let fork: EntityManager;
    const withdraw = () => fork.nativeUpdate(Account, 1, { balance: 0 });
    const createProviders = () => [Service, { provide: 'em', useValue: fork }];

    beforeEach(() => {
      fork = em.fork();
    });
    afterEach(async () => {
      await fork.rollback();
      expect(await bank.balances()).toEqual([100, 100, 100]);
    });

    it('runs every method with fake locks', async () => {
      const providers = [...createProviders(), ...provideFakeLocks().providers];
      app = await Test.createTestingModule({ providers }).compile();
      await fork.begin();
      await app.get(Service).lockOnly();
      expect(await app.get(Service).fenced(withdraw)).toBe(1);
    });

    it('runs a plain lock of LockModule if `strict` allows it, but no fenced method', async () => {
      const strict = { allow: ['module-lock-in-transaction'] };
      const transactions = fencing.mikroOrmTransactions(fork);
      app = await boot({ providers: createProviders() }, { backend: memory(), transactions, strict });
      await fork.begin();
      await app.get(Service).lockOnly();
      await expect(app.get(Service).fenced(withdraw)).rejects.toThrow(/already open on this client/);
      expect(warnings).toEqual([expect.stringMatching(/^Service\.lockOnly acquires its lock inside/)]);
    });
  });
});
