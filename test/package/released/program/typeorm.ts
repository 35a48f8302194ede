// TypeORM: joined repositories, the manual forms of fencing, and the migrations and entities of the tables.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { join } from 'node:path';
import { Injectable } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { detached, Locked, Locker, LockService, LockUsageError } from 'nestjs-locked';
import {
  CreateFences1767225600001,
  CreateLocks1767225600000,
  CreateLockTables1767225600003,
  CreateMarks1767225600002,
  currentTransaction,
  fencedTransaction,
  fencedUpdate,
  fenceEntity,
  lockEntity,
  markEntity,
  plainTransaction,
  typeorm,
} from 'nestjs-locked/typeorm';
import { DataSource, type DataSourceOptions, type EntityManager, EntitySchema, type Repository } from 'typeorm';
import { FOLDER, MEMORY_URL, POSTGRES_URL, startApp } from './support.js';

interface Item {
  id: number;
  stock: number;
  fence: string | null;
}

const ITEM = new EntitySchema<Item>({
  name: 'Item',
  columns: {
    id: { type: 'integer', primary: true },
    stock: { type: 'integer' },
    fence: { type: 'bigint', nullable: true },
  },
});

@Injectable()
class Stock {
  readonly items: Repository<Item>;

  constructor(private readonly dataSource: DataSource) {
    this.items = dataSource.getRepository(ITEM);
  }

  @Locked('typeorm-item:<id>', { transaction: true })
  async add(id: number, isValid: boolean): Promise<void> {
    await this.save(id, isValid);
    await currentTransaction().increment(ITEM, { id }, 'stock', 1);
  }

  @Locked('typeorm-item:<id>', { transaction: true })
  async refuse(id: number): Promise<void> {
    await detached(() => this.dataSource.transaction((tx) => tx.insert(ITEM, { id, stock: 0 })));
    throw new Error('Not valid.');
  }

  @Locked('typeorm-item:<id>', { transaction: true })
  async takeSessionLock(id: number): Promise<void> {
    await this.dataSource.query('SELECT pg_advisory_lock($1)', [id]);
  }

  @Locked('typeorm-item:<id>')
  async restock(id: number, manager: EntityManager): Promise<void> {
    const { stock } = await manager.findOneByOrFail(ITEM, { id });
    await manager.update(ITEM, { id }, { stock: stock + 1 });
  }

  @Locked(['typeorm-item:<first>', 'typeorm-item:<second>'], { transaction: true, maxHold: '30s' })
  async restockBoth(first: number, second: number): Promise<void> {
    await this.dataSource.transaction(async (manager) => {
      await this.restock(first, manager);
      await this.restock(second, manager);
    });
  }

  async save(id: number, isValid: boolean): Promise<void> {
    await this.items.save({ id, stock: 0 });
    if (!isValid) throw new Error('Not valid.');
  }
}

export async function useTypeOrm(): Promise<void> {
  await useTransactions();

  await useTables('migration', { migrations: [CreateLockTables1767225600003], migrationsRun: true });
  await useTables('separate-migrations', {
    migrations: [CreateLocks1767225600000, CreateFences1767225600001, CreateMarks1767225600002],
    migrationsRun: true,
  });
  await useTables('entities', {
    entities: [lockEntity('sqlite'), markEntity('sqlite'), fenceEntity('sqlite')],
    synchronize: true,
  });
}

async function useTransactions(): Promise<void> {
  const orm = TypeOrmModule.forRoot({ type: 'postgres', url: POSTGRES_URL, entities: [ITEM], synchronize: true });
  const app = await startApp({ backend: MEMORY_URL, joinRepositories: true }, { imports: [orm], providers: [Stock] });
  const [stock, locks, dataSource] = [app.get(Stock), app.get(LockService), app.get(DataSource)];

  await stock.add(1, true);
  await rejects(stock.add(2, false), /Not valid/);

  const save = (id: number, isValid: boolean): Promise<void> =>
    locks.using('import', (lease) =>
      fencedTransaction(dataSource, lease, { joinRepositories: true, isolation: 'SERIALIZABLE' }, () =>
        stock.save(id, isValid),
      ),
    );
  await save(3, true);
  await rejects(save(4, false), /Not valid/);

  await locks.using('restock', (lease) => fencedUpdate(dataSource.manager, ITEM, lease, { id: 3 }, { stock: 100 }));

  await rejects(stock.refuse(5), /Not valid/);
  await rejects(stock.takeSessionLock(1), LockUsageError);
  await rejects(
    dataSource.transaction((manager) => stock.restock(1, manager)),
    LockUsageError,
  );

  await stock.restockBoth(1, 3);
  await rejects(stock.restockBoth(1, 404), { name: 'EntityNotFoundError' });

  const items = await plainTransaction(dataSource, (manager) => manager.find(ITEM, { order: { id: 'ASC' } }));
  deepEqual(
    items.map((item) => [item.id, item.stock]),
    [
      [1, 2],
      [3, 101],
      [5, 0],
    ],
  );
  await app.close();
}

async function useTables(
  name: string,
  options: Pick<DataSourceOptions, 'entities' | 'synchronize' | 'migrations' | 'migrationsRun'>,
): Promise<void> {
  const dataSource = new DataSource({ type: 'better-sqlite3', database: join(FOLDER, `${name}.db`), ...options });
  await dataSource.initialize();
  deepEqual(await dataSource.query('SELECT * FROM nestjs_locked, nestjs_locked_marks, nestjs_locked_fences'), []);

  const locks = new Locker(typeorm({ dataSource }));
  equal(await locks.using('order', () => 'done'), 'done');
  ok((await locks.claim('cart', { owner: 'ann', ttl: '1h' })).claimed);
  await locks.close();
  await dataSource.destroy();
}
