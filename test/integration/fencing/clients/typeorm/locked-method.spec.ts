import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type INestApplicationContext, Injectable } from '@nestjs/common';
import { Interval } from '@nestjs/schedule';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Observable, of } from 'rxjs';
import { DataSource } from 'typeorm';
import { currentLease, Locked, LockService, memory } from 'nestjs-locked';
import { currentTransaction, fencedTransaction, plainTransaction } from 'nestjs-locked/typeorm';
import { fenceTableDdl } from 'nestjs-locked/fencing';
import { runAsSeparateCaller } from '../../../../../lib/core/lease/lease-scope.js';
import { sqliteDriver } from '../../../../support/clients/sqlite-engines.js';
import { boot, getResultOrCode } from '../../../../support/nest/application.js';

@Injectable()
class Shop {
  events: unknown[] = [];

  @Locked('sku:<sku>', { transaction: true })
  async sell(sku: string, fail = false): Promise<string> {
    const manager = currentTransaction();
    await manager.query(`UPDATE stock SET "left" = "left" - 1 WHERE sku = ?`, [sku]);
    if (fail) throw new Error('sale failed');
    return currentLease().key;
  }

  @Locked('sku:<sku>', { transaction: 'ledger' })
  async book(sku: string): Promise<void> {
    await currentTransaction().query('INSERT INTO bookings (sku) VALUES (?)', [sku]);
  }

  @Locked(['sku:<from>', 'sku:<to>'], { transaction: true })
  async move(from: string, to: string): Promise<void> {
    await currentTransaction().query(`UPDATE stock SET "left" = "left" - 1 WHERE sku = ?`, [from]);
    await currentTransaction().query(`UPDATE stock SET "left" = "left" + 1 WHERE sku = ?`, [to]);
  }

  @Locked('outer', { transaction: true })
  async nested(): Promise<unknown> {
    return await this.sell('a');
  }

  /** Records its start and end, so that a test can check that transactions for the same key do not overlap. */
  @Locked('sku:<sku>', { transaction: true })
  async recordOverlap(sku: string): Promise<void> {
    this.events.push('in');
    await currentTransaction().query(`UPDATE stock SET "left" = "left" + 0 WHERE sku = ?`, [sku]);
    this.events.push('out');
  }

  @Interval(3_600_000)
  @Locked('restock', { once: 'tick', transaction: true })
  async restock(): Promise<void> {
    this.events.push('restock');
    await currentTransaction().query(`UPDATE stock SET "left" = "left" + 5 WHERE sku = 'a'`);
  }

  @Locked('sku:<sku>', { transaction: true })
  undeclaredObservable(sku: string): Promise<unknown> {
    return Promise.resolve(of(sku));
  }

  @Locked('sku:<sku>', { transaction: true })
  send(sku: string, stream: Readable): Promise<Readable> {
    return Promise.resolve(sku === '' ? Readable.from([]) : stream);
  }
}

describe('@Locked with transaction', () => {
  let folder: string;
  let app: INestApplicationContext;
  let backend: ReturnType<typeof memory>;

  const createDatabaseModule = (name: string) =>
    TypeOrmModule.forRoot({
      type: 'better-sqlite3',
      driver: sqliteDriver(),
      ...(name === 'shop' ? {} : { name }),
      database: join(folder, `${name}.db`),
      enableWAL: true,
    });
  const getStock = async (sku: string): Promise<unknown> => {
    const [row] = await app.get(DataSource).query<{ left: number }[]>('SELECT "left" FROM stock WHERE sku = ?', [sku]);
    return row?.left;
  };

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'transaction-'));
    backend = memory();
    app = await boot(
      { imports: [createDatabaseModule('shop'), createDatabaseModule('ledger')], providers: [Shop] },
      { backend },
    );
    const [shop, ledger] = [app.get(DataSource), app.get<DataSource>('ledgerDataSource')];
    await shop.query('CREATE TABLE stock (sku text PRIMARY KEY, "left" integer)');
    await shop.query(`INSERT INTO stock VALUES ('a', 10), ('b', 10)`);
    await ledger.query('CREATE TABLE bookings (sku text)');
    for (const source of [shop, ledger]) await source.query(fenceTableDdl('sqlite'));
  });

  afterEach(async () => {
    await app.close();
    await rm(folder, { recursive: true, force: true });
  });

  it('runs the method in a fenced transaction and commits it', async () => {
    expect(await app.get(Shop).sell('a')).toBe('sku:a');
    expect(await getStock('a')).toBe(9);
  });

  it('rolls back when the method fails, and rethrows its error unchanged', async () => {
    await expect(app.get(Shop).sell('a', true)).rejects.toThrow('sale failed');
    expect(await getStock('a')).toBe(10);
    expect(await app.get(Shop).sell('a')).toBe('sku:a');
  });

  it('rejects a stale holder before it writes anything', async () => {
    await app.get(Shop).sell('a');
    const tokenIncrease = 10 * 60 * 1_000_000;
    await app.get(DataSource).query('UPDATE nestjs_locked_fences SET token = token + ?', [tokenIncrease]);
    expect(await getResultOrCode(() => app.get(Shop).sell('a'))).toBe('LOCK_STALE_TOKEN');
    expect(await getStock('a')).toBe(9);
  });

  it('records the fencing token of every key', async () => {
    await app.get(Shop).move('a', 'b');
    expect([await getStock('a'), await getStock('b')]).toEqual([9, 11]);
    const fences = await app.get(DataSource).query('SELECT resource FROM nestjs_locked_fences ORDER BY resource');
    expect(fences).toEqual([{ resource: 'sku:a' }, { resource: 'sku:b' }]);
  });

  it('selects another data source by name', async () => {
    await app.get(Shop).book('a');
    expect(await app.get<DataSource>('ledgerDataSource').query('SELECT * FROM bookings')).toEqual([{ sku: 'a' }]);
  });

  it('keeps the lock until the transaction has ended', async () => {
    const shop = app.get(Shop);
    await Promise.all(Array.from({ length: 20 }, () => shop.recordOverlap('a')));
    expect(shop.events).toEqual(Array.from({ length: 20 }, () => ['in', 'out']).flat());
  });

  it('commits a tick once, even if the process dies between COMMIT and the update of the job record', async () => {
    const shop = app.get(Shop);
    await shop.restock();
    const { text } = await backend.marks!.read('restock');
    expect(text).toContain('"outcome":"done"');
    // Reset the job record, as if the outcome had never been written.
    await backend.marks!.replace('restock', text, '{}');
    await shop.restock();
    expect(shop.events).toEqual(['restock']);
    expect(await getStock('a')).toBe(15);
    expect((await backend.marks!.read('restock')).text).toContain('"outcome":"done"');
  });

  it('does not commit a tick again in a forced run', async () => {
    await app.get(Shop).restock();
    await expect(app.get(LockService).runJob('restock')).rejects.toMatchObject({ code: 'LOCK_STALE_TOKEN' });
    expect(await getStock('a')).toBe(15);
    expect((await app.get(LockService).jobStatus('restock')).lastRun?.outcome).toBe('done');
  });

  it('rejects a call inside another transaction on the same data source, and explains why', async () => {
    await expect(app.get(Shop).nested()).rejects.toMatchObject({
      code: 'LOCK_USAGE',
      message: expect.stringMatching(/already open.*Shop\.sell cannot join.*sku:a.*Add that key/s),
    });
    expect(await getStock('a')).toBe(10);
  });

  it("rejects an event handler during its publisher's transaction, because SQLite runs one at a time", async () => {
    const handler = () => runAsSeparateCaller(() => getResultOrCode(() => app.get(Shop).sell('b')));
    const publish = app
      .get(LockService)
      .using('sku:a', (lease) => fencedTransaction(app.get(DataSource), lease, handler));
    expect(await publish).toBe('LOCK_USAGE');
  }, 10_000);

  it("detects nesting through a manager's data source, which may not be the injected object", async () => {
    const nested = plainTransaction(app.get(DataSource), (manager) =>
      plainTransaction(manager.dataSource, () => Promise.resolve()),
    );
    await expect(nested).rejects.toMatchObject({ code: 'LOCK_USAGE' });
    const nestedViaInjectedManager = plainTransaction(app.get(DataSource), () =>
      plainTransaction(app.get(DataSource).manager.dataSource, () => Promise.resolve()),
    );
    await expect(nestedViaInjectedManager).rejects.toMatchObject({ code: 'LOCK_USAGE' });
  });

  it('rejects an Observable, declared or not, because the transaction needs a point at which to commit', async () => {
    await expect(app.get(Shop).undeclaredObservable('a')).rejects.toMatchObject({ code: 'LOCK_USAGE' });
    const declare = (): unknown => {
      class Declared {
        @Locked('k', { transaction: true })
        stream(): Observable<string> {
          return of('k');
        }
      }
      return Declared;
    };
    expect(declare).toThrow(/Declared\.stream returns an Observable/);
  });

  it('rejects a stream, which would be sent before COMMIT', async () => {
    const stream = Readable.from(['a']);
    const sent = app.get(Shop).send('a', stream);
    await expect(sent).rejects.toMatchObject({
      code: 'LOCK_USAGE',
      message: expect.stringContaining('returned a stream'),
    });
    expect(stream.destroyed).toBe(true);
  });

  it.each([7, '', null, {}])('rejects `transaction: %j` when the class is defined', (transaction) => {
    const declare = (): unknown => {
      class Invalid {
        @Locked('k', { transaction: transaction as never })
        work(): Promise<void> {
          return Promise.resolve();
        }
      }
      return Invalid;
    };
    expect(declare).toThrow(/`transaction` must be true, false, or the name/);
  });
});

describe('@Locked with transaction, at startup', () => {
  it('rejects a data source that the application does not provide', async () => {
    await expect(boot({ providers: [Shop] })).rejects.toMatchObject({
      code: 'LOCK_OPTIONS',
      message: expect.stringMatching(/Shop\.\w+ refers to the data source '(default|ledger)'/),
    });
  });
});
