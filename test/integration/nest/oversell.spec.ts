import { AsyncLocalStorage } from 'node:async_hooks';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type INestApplicationContext, Injectable } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource } from 'typeorm';
import { Locked } from 'nestjs-locked';
import type { Lockers } from '../../../lib/nest/service/lock.service.js';
import { LOCKERS } from '../../../lib/nest/service/open-lockers.js';
import { sqliteDriver } from '../../support/clients/sqlite-engines.js';
import { Gate } from '../../support/gate.js';
import { boot, getResultOrCode, until } from '../../support/nest/application.js';

const pendingWrites = new AsyncLocalStorage<string[]>();
let firstCommit = new Gate();
let reads = 0;
let commits: Promise<void> = Promise.resolve();

/** Imitates an ORM's unit of work: reads go to the database immediately, and writes are deferred until the commit. */
const Transactional: () => MethodDecorator = () => (_target, _property, descriptor) => {
  const method = descriptor.value as (...args: unknown[]) => Promise<unknown>;
  descriptor.value = async function (this: { dataSource: DataSource }, ...args: unknown[]): Promise<unknown> {
    const writes: string[] = [];
    const result = await pendingWrites.run(writes, () => method.apply(this, args));
    await firstCommit.pass();
    // SQLite allows one writer at a time, and two connections in one process cannot wait for each other.
    commits = commits.then(() =>
      this.dataSource.transaction(async (manager) => {
        for (const write of writes) await manager.query(write);
      }),
    );
    await commits;
    return result;
  } as never;
};

@Injectable()
class Shop {
  constructor(readonly dataSource: DataSource) {}

  @Locked('stock')
  @Transactional()
  lockOutside(): Promise<string> {
    return this.sell();
  }

  @Transactional()
  @Locked('stock')
  lockInside(): Promise<string> {
    return this.sell();
  }

  private async sell(): Promise<string> {
    const [row] = await this.dataSource.query<{ left: number }[]>('SELECT "left" FROM stock');
    reads++;
    if (!row || row.left === 0) return 'sold out';
    pendingWrites.getStore()?.push(`UPDATE stock SET "left" = ${row.left - 1}`, 'INSERT INTO orders DEFAULT VALUES');
    return 'sold';
  }
}

describe('@Locked with a transaction decorator, in two applications that share a database', () => {
  let folder: string;
  let apps: [INestApplicationContext, INestApplicationContext];

  const start = (): Promise<INestApplicationContext> => {
    const database = {
      type: 'better-sqlite3' as const,
      driver: sqliteDriver(),
      database: join(folder, 'shop.db'),
      enableWAL: true,
    };
    const metadata = { imports: [TypeOrmModule.forRoot(database)], providers: [Shop] };
    return boot(metadata, { backend: `sqlite:${join(folder, 'locks.db')}` });
  };
  const countOrders = async (): Promise<unknown> => {
    const [row] = await apps[0].get(DataSource).query<{ sold: number }[]>('SELECT count(*) AS sold FROM orders');
    return row?.sold;
  };
  /** Two buyers compete for one item. The first commits only after the second has read the stock or started to wait. */
  const runSale = async (sell: (shop: Shop) => Promise<string>): Promise<unknown[]> => {
    const first = getResultOrCode(() => sell(apps[0].get(Shop)));
    await firstCommit.entered;
    const second = getResultOrCode(() => sell(apps[1].get(Shop)));
    const [firstLocker, secondLocker] = apps.map((app) => app.get<Lockers>(LOCKERS, { strict: false }).get('default')!);
    await until(() => reads === 2 || (firstLocker?.counts().held === 1 && secondLocker?.counts().waiting === 1));
    firstCommit.open();
    return Promise.all([first, second]);
  };

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'oversell-'));
    apps = [await start(), await start()];
    const { manager } = apps[0].get(DataSource);
    await manager.query('CREATE TABLE stock ("left" integer)');
    await manager.query('CREATE TABLE orders (id integer PRIMARY KEY)');
    await manager.query('INSERT INTO stock VALUES (1)');
    firstCommit = new Gate();
    reads = 0;
  });
  afterEach(async () => {
    for (const app of apps) await app.close();
    await rm(folder, { recursive: true, force: true });
  });

  it('sells the last item once when the lock is outside the transaction', async () => {
    expect(await runSale((shop) => shop.lockOutside())).toEqual(['sold', 'sold out']);
    expect(await countOrders()).toBe(1);
  });

  it('sells it twice when the lock is inside the transaction, because the release precedes the commit', async () => {
    expect(await runSale((shop) => shop.lockInside())).toEqual(['sold', 'sold']);
    expect(await countOrders()).toBe(2);
  });
});
