// Each test has a refused program, checks the first advice of its error, and then runs the program with that advice taken.

import { Controller, Injectable, Module, type ModuleMetadata, Post, Res } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { afterCommit, Locked, LockModule, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import * as fencing from 'nestjs-locked/fencing';
import * as typeorm from 'nestjs-locked/typeorm';
import pg from 'pg';
import { DataSource } from 'typeorm';
import { useBank } from '../../support/fencing/bank.fixture.js';
import { openClient } from '../../support/fencing/open-client.mjs';
import { caught, decline, DECLINED, defineBank } from '../../support/fixtures/unit-of-work.fixture.js';
import { Gate } from '../../support/gate.js';
import { boot } from '../../support/nest/application.js';

interface Queryable {
  query(sql: string): Promise<unknown>;
}
interface Response {
  status(code: number): { json(body: object): unknown };
}

const UNCHANGED = [100, 100, 100];
const cleanups: (() => Promise<unknown>)[] = [];

const add = (on: Queryable, id: number) => on.query(`UPDATE accounts SET balance = balance + 1 WHERE id = ${id}`);

async function cleanUp(): Promise<void> {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
}

async function start(options: LockModuleOptions, providers: ModuleMetadata['providers'] = []) {
  const Bank = defineBank();
  const app = await boot(
    { imports: [EventEmitterModule.forRoot()], providers: [Bank, ...providers] },
    { backend: memory(), ...options },
  );
  cleanups.push(() => app.close());
  return { service: app.get(Bank), locks: app.get(LockService), events: app.get(EventEmitter2) };
}

async function startWithTypeOrm(type: 'postgres' | 'mariadb', url: string) {
  const dataSource = await new DataSource({ type, url }).initialize();
  cleanups.push(() => dataSource.destroy());
  return { dataSource, ...(await start({}, [{ provide: DataSource, useValue: dataSource }])) };
}

async function startWithClient(name: string, url: string) {
  const client = await openClient(name, url, 2);
  cleanups.push(client.close);
  return { client, ...(await start({ transactions: client.transactions })) };
}

async function expectReadsToBeIncluded(name: string, bank: ReturnType<typeof useBank>): Promise<void> {
  const { client, service } = await startWithClient(name, bank.url);
  await expect(service.debit(() => client.writeOutside!(1, 0))).rejects.toThrow('all reads and writes');

  // A read outside the transaction would miss the first increment.
  const increment = async () => await client.write(1, (await client.read(1)) + 1);
  await service.debit(() => increment().then(increment));
  await expect(service.debit(() => increment().then(decline))).rejects.toBe(DECLINED);
  expect(await bank.balances()).toEqual([102, 100, 100]);
}

describe('the advice of a refusal on PostgreSQL', () => {
  const bank = useBank('postgres', { orders: 'CREATE TABLE orders (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)' });
  afterEach(cleanUp);

  function openPool(): pg.Pool {
    const pool = new pg.Pool({ connectionString: bank.url });
    cleanups.push(() => pool.end());
    return pool;
  }

  it('moves the writes into the transaction of guard()', async () => {
    const pool = openPool();
    const { locks } = await start({ transactions: fencing.pgTransactions(pool) });
    const addOn = (client: pg.Pool | pg.PoolClient) =>
      locks.using('a', async (lease) => {
        const execute: fencing.FenceExecutor = async (sql, values) =>
          (await client.query(sql, [...values])).rowCount ?? 0;
        await fencing.guard(lease, execute, { engine: 'postgres' });
        await add(client, 1);
      });
    await expect(addOn(pool)).rejects.toThrow('Begin a transaction, and run `execute` and your own queries on its');

    const client = await pool.connect();
    cleanups.push(async () => client.release());
    await locks.using('a', async () => {
      await client.query('BEGIN');
      await addOn(client);
      expect(await bank.balances()).toEqual(UNCHANGED);
      await client.query('COMMIT');
    });
    expect(await bank.balances()).toEqual([101, 100, 100]);
  });

  it('covers a query in afterCommit(), which is already awaited', async () => {
    const pool = openPool();
    const { service } = await start({ transactions: fencing.pgTransactions(pool) });
    let outcome: unknown;
    const addAfterCommit = (client: Queryable) => afterCommit(async () => (outcome = await caught(add(client, 1))));

    await service.debit(() => addAfterCommit(fencing.currentTransaction(pool)));
    expect(String(outcome)).toContain("After the callback, as in afterCommit(), use the application's own client.");

    await service.debit(() => addAfterCommit(pool));
    expect(await bank.balances()).toEqual([101, 100, 100]);
  });

  it.each(['Knex', 'Kysely', 'Sequelize', 'Drizzle', 'Drizzle and nestjs-cls', 'postgres.js'])(
    'moves the reads of %s into the transaction too',
    (name) => expectReadsToBeIncluded(name, bank),
  );

  it("stores the write of a slow event handler, unless its publisher's transaction fails", async () => {
    const { service, locks, events, dataSource } = await startWithTypeOrm('postgres', bank.url);
    const handled: Promise<unknown>[] = [];
    events.on('paid', (delay: unknown) => {
      const write = () => Promise.resolve(delay).then(() => add(dataSource, 2));
      handled.push(caught(locks.using('a', { reentrant: true }, write)));
    });
    const refused = service.debit(() => events.emit('paid') && handled[0]);
    await expect(refused).rejects.toThrow('rolled back. Publish the event in afterCommit().');

    const gate = new Gate();
    const pay = () => add(dataSource, 1).then(() => afterCommit(() => events.emit('paid', gate.opened)));
    await expect(service.debit(() => pay().then(decline))).rejects.toBe(DECLINED);
    await service.debit(pay);
    gate.open();
    await Promise.all(handled);
    expect(await bank.balances()).toEqual([101, 101, 100]);
  });

  it.each(['writes', 'calls a method'])('rolls back a slower branch that %s', async (kind) => {
    const { service, dataSource } = await startWithTypeOrm('postgres', bank.url);
    const credit = () => (kind === 'writes' ? add(dataSource, 2) : service.credit(() => add(dataSource, 2)));
    let slower!: Promise<unknown>;
    const call: Promise<unknown> = caught(
      service.transfer(() => Promise.all([decline(), (slower = call.then(credit))])),
    );
    await call;
    await expect(slower).rejects.toThrow('the branches of a Promise.all() one after the other');

    await expect(service.transfer(() => credit().then(decline))).rejects.toBe(DECLINED);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  describe('for a helper with a lock of its own', () => {
    let app: Awaited<ReturnType<typeof startWithTypeOrm>>;

    beforeEach(async () => {
      app = await startWithTypeOrm('postgres', bank.url);
    });

    const incrementUnderKey = () =>
      app.locks.using('b', async () => {
        const [row] = await app.dataSource.query<[{ balance: number }]>('SELECT balance FROM accounts WHERE id = 1');
        await app.dataSource.query('UPDATE accounts SET balance = $1 WHERE id = 1', [row.balance + 1]);
      });

    it('names the method that begins the transaction, not the joined one that calls the helper', async () => {
      const { service } = app;
      const joined = () => service.debit(incrementUnderKey);
      await expect(service.debit(joined)).rejects.toThrow('that lock to the method that begins the transaction');

      await Promise.all([service.transfer(joined), incrementUnderKey(), service.transfer(joined)]);
      expect(await bank.balances()).toEqual([103, 100, 100]);
    });

    it("replaces a session lock for the helper's other callers too", async () => {
      const { service, dataSource } = app;
      const refused = service.debit(() => dataSource.query('SELECT pg_advisory_lock(7)'));
      await expect(refused).rejects.toThrow('Replace it with a key in all code that takes it');

      await Promise.all([service.transfer(incrementUnderKey), incrementUnderKey(), incrementUnderKey()]);
      expect(await bank.balances()).toEqual([103, 100, 100]);
    });
  });

  it('lets a handler with @Res() report a failed COMMIT', async () => {
    const pool = openPool();
    const options = { backend: memory(), transactions: fencing.pgTransactions(pool) };
    const insertOrder = () => fencing.currentTransaction(pool).query('INSERT INTO orders VALUES (1)');

    @Controller()
    class Refused {
      @Post()
      @Locked('order', { transaction: true })
      async place(@Res() response: Response): Promise<unknown> {
        await insertOrder();
        return response.status(201).json({});
      }
    }
    await expect(boot({ controllers: [Refused] }, options)).rejects.toThrow(
      'Refused.place. Move @Locked to a service method, and reply after that call.',
    );

    @Injectable()
    class Orders {
      @Locked('order', { transaction: true })
      async place(): Promise<void> {
        await insertOrder();
      }
    }

    @Controller()
    class Corrected {
      constructor(private readonly orders: Orders) {}

      @Post()
      async place(@Res() response: Response): Promise<unknown> {
        await this.orders.place();
        return response.status(201).json({});
      }
    }

    @Module({ imports: [LockModule.forRoot(options)], controllers: [Corrected], providers: [Orders] })
    class AppModule {}

    const app = await NestFactory.create(AppModule, { logger: false, abortOnError: false });
    cleanups.push(() => app.close());
    await app.listen(0, '127.0.0.1');
    const post = async () => (await fetch(await app.getUrl(), { method: 'POST' })).status;
    // The second order violates the deferred constraint, which only COMMIT checks.
    expect([await post(), await post()]).toEqual([201, 500]);
    expect(await bank.query('SELECT id FROM orders')).toEqual([{ id: 1 }]);
  });
});

describe('the advice of a refusal on MariaDB', () => {
  const bank = useBank('mariadb', { ranks: 'CREATE TABLE ranks (id int)' });
  afterEach(cleanUp);

  it('moves the reads of mysql2 into the transaction too', () => expectReadsToBeIncluded('the plain driver', bank));

  it.each(['the DataSource', 'currentTransaction()'])('keeps a rebuild on %s locked and atomic', async (name) => {
    const { service, dataSource } = await startWithTypeOrm('mariadb', bank.adminUrl);
    const query = (sql: string) => (name === 'the DataSource' ? dataSource : typeorm.currentTransaction()).query(sql);
    await expect(service.debit(() => query('TRUNCATE ranks'))).rejects.toThrow(
      /(?:early|fenced)\. Use DELETE instead of TRUNCATE/,
    );

    const rebuild = () => query('DELETE FROM ranks').then(() => query('INSERT INTO ranks VALUES (1)'));
    await Promise.all([service.debit(rebuild), service.debit(rebuild)]);
    await expect(service.debit(() => rebuild().then(decline))).rejects.toBe(DECLINED);
    expect(await bank.query('SELECT id FROM ranks')).toEqual([{ id: 1 }]);
  });
});
