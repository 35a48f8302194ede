import { jest } from '@jest/globals';
import { Injectable, Logger, type Provider } from '@nestjs/common';
import { DataSource, type DataSourceOptions } from 'typeorm';
import { Locked, LockService } from 'nestjs-locked';
import { LockedStore } from 'nestjs-locked/nestjs-locks';
import {
  CreateLocks1767225600000,
  CreateLockTables1767225600003,
  fenceEntity,
  lockEntity,
  markEntity,
  typeorm,
} from 'nestjs-locked/typeorm';
import { sqliteDriver } from '../../support/clients/sqlite-engines.js';
import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';
import { boot } from '../../support/nest/application.js';
import { LocksModule } from '../../support/nestjs-locks/index.js';
import { startSqlDatabase } from '../../support/servers/sql-database.js';
import { typeormAt } from '../../support/clients/typeorm-at.js';

@Injectable()
class Shop {
  @Locked('sell', { transaction: true })
  sell(): Promise<string> {
    return Promise.resolve('sold');
  }

  @Locked('refund', { transaction: true })
  refund(): Promise<void> {
    return Promise.resolve();
  }
}

@Injectable()
class Reports {
  @Locked('report')
  build(): Promise<void> {
    return Promise.resolve();
  }
}

interface Database {
  readonly options: DataSourceOptions;
  readonly lockUrl: string;
  stop(): Promise<void>;
}

async function startDatabase(engine: 'postgres' | 'mariadb' | 'sqlite'): Promise<Database> {
  if (engine === 'sqlite') {
    const file = await LockFile.create();
    const options = { type: 'better-sqlite3', driver: sqliteDriver(), database: file.path } as const;
    return { options, lockUrl: 'memory:', stop: () => file.remove() };
  }
  const server = await startSqlDatabase(engine);
  return { options: { type: engine, url: server.adminUrl }, lockUrl: server.adminUrl, stop: () => server.stop() };
}

describe.each(['postgres', 'mariadb', 'sqlite'] as const)('%s: a database with only the lock table', (engine) => {
  let database: Database;
  let dataSource: DataSource;
  let warnings: string[];

  beforeAll(async () => {
    database = await startDatabase(engine);
  }, 120_000);

  beforeEach(async () => {
    dataSource = await new DataSource(database.options).initialize();
    for (const table of ['nestjs_locked', 'nestjs_locked_marks', 'nestjs_locked_fences', 'migrations'])
      await dataSource.query(`DROP TABLE IF EXISTS ${table}`);
    await withMigrations([CreateLocks1767225600000], (source) => source.runMigrations());
    warnings = [];
    jest.spyOn(Logger.prototype, 'warn').mockImplementation((message: unknown) => void warnings.push(String(message)));
  });

  afterEach(async () => {
    jest.restoreAllMocks();
    await dataSource.destroy();
  });

  afterAll(() => database.stop());

  async function withMigrations(migrations: (new () => object)[], work: (source: DataSource) => Promise<unknown>) {
    const source = await new DataSource({ ...database.options, migrations }).initialize();
    try {
      await work(source);
    } finally {
      await source.destroy();
    }
  }

  const start = (...providers: Provider[]) =>
    boot(
      {
        imports: providers.includes(LockedStore) ? [LocksModule.forRoot()] : [],
        providers: [{ provide: DataSource, useValue: dataSource }, ...providers],
      },
      { backend: database.lockUrl },
    );

  it('causes one warning at startup if methods use `transaction`', async () => {
    await (await start(Shop)).close();
    expect(warnings).toEqual([
      expect.stringMatching(/Shop\.sell, Shop\.refund.*fence table `nestjs_locked_fences` does not exist.*migration/),
    ]);
  });

  if (engine !== 'sqlite') {
    it('names a reset of the schema as the cause, and does not create the tables again', async () => {
      const app = await boot({}, { backend: `${database.lockUrl}?createTable=true` });
      try {
        const locks = app.get(LockService);
        await locks.getClaim('doc');
        await dataSource.synchronize(true);
        for (const call of [() => locks.acquire('a'), () => locks.getClaim('doc'), () => locks.acquire('b')]) {
          const message = await call().then(() => 'succeeded', String);
          expect(message).toMatch(/nestjs_locked.* was dropped.*`dropSchema`.*lockEntity\(\)/);
          expect(message).not.toContain('Set `createTable: true`');
        }
      } finally {
        await app.close();
      }
    });

    it('causes a warning at startup if LockedStore is provided', async () => {
      await (await start(LockedStore)).close();
      expect(warnings).toEqual([
        expect.stringMatching(/LockedStore.*`.*nestjs_locked_marks` does not exist.*migration/),
      ]);
    });
  }

  it('causes no warning if the application needs no other table', async () => {
    await (await start(Reports)).close();
    expect(warnings).toEqual([]);
  });

  it('is completed by CreateLockTables1767225600003, even from an onModuleInit hook', async () => {
    const migrate = () => withMigrations([CreateLockTables1767225600003], (source) => source.runMigrations());
    const app = await start(Shop, LockedStore, { provide: 'migrator', useValue: { onModuleInit: migrate } });
    try {
      expect(warnings).toEqual([]);
      expect(await app.get(Shop).sell()).toBe('sold');
      expect(await app.get(LockedStore).acquire('job', 'a', 1_000)).toMatchObject({ acquired: true });
    } finally {
      await app.close();
    }
  });

  it('gets the same tables from the entities as from that migration', async () => {
    const entities = [lockEntity(engine), markEntity(engine), fenceEntity(engine)];
    const source = await new DataSource({ ...database.options, entities }).initialize();
    const backend = typeorm({ dataSource: source });
    try {
      if (engine !== 'sqlite') await expect(backend.marks!.read('seat')).rejects.toThrow(/claims.*markEntity\(\)/);
      await source.synchronize();
      expect(await backend.marks!.replace('seat', undefined, 'taken')).toBe(true);
      expect(await source.manager.find(markEntity(engine))).toMatchObject([{ mark: 'taken' }]);
      await source.query('DROP TABLE nestjs_locked_marks');
      await withMigrations([CreateLockTables1767225600003], (other) => other.runMigrations());
      expect((await source.driver.createSchemaBuilder().log()).upQueries).toEqual([]);
    } finally {
      await backend.close?.();
      await source.destroy();
    }
  });

  if (engine === 'postgres') {
    it("causes the advice to set the backend's schema if the table is in another one", async () => {
      await dataSource.query('CREATE SCHEMA shop; ALTER TABLE nestjs_locked SET SCHEMA shop');
      const ping = async (url: string) => {
        const backend = typeormAt({ url });
        try {
          await backend.ping();
        } finally {
          await backend.close?.();
        }
      };
      await expect(ping(database.lockUrl)).rejects.toThrow(/backend's `schema` option.*\?schema=/);
      await ping(`${database.lockUrl}?schema=shop`);
    });
  }

  it('keeps its rows when that migration is reverted and run again', async () => {
    await withMigrations([CreateLocks1767225600000, CreateLockTables1767225600003], async (source) => {
      await source.runMigrations();
      await source.query(`INSERT INTO nestjs_locked_fences VALUES ('order', 'redis', 7, 1)`);
      await source.undoLastMigration();
      expect(await source.runMigrations()).toHaveLength(1);
    });
    expect(await dataSource.query('SELECT backend FROM nestjs_locked_fences')).toEqual([{ backend: 'redis' }]);
  });

  it('gets all three tables under custom names from a subclass of that migration', async () => {
    class CreateShopTables extends CreateLockTables1767225600003 {
      protected override readonly table = 'shop_locks';
      protected override readonly fenceTable = 'shop_fences';
    }
    await withMigrations([CreateShopTables], (source) => source.runMigrations());
    for (const table of ['shop_locks', 'shop_locks_marks', 'shop_fences'])
      expect(await dataSource.query(`SELECT * FROM ${table}`)).toEqual([]);
  });
});
