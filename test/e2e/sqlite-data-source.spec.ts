import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import Database from 'better-sqlite3';
import { DataSource, type Repository } from 'typeorm';
import { createDataSourceOptions } from '../../sample-app/src/database/data-source.js';
import { Stock } from '../../sample-app/src/stock/stock.entity.js';

describe("the sample's SQLite data source", () => {
  let folder: string;
  let source: DataSource;
  let other: Database.Database;

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'sqlite-data-source-'));
    const file = join(folder, 'shop.db');
    other = new Database(file);
    other.exec(`CREATE TABLE shop_stock (sku PRIMARY KEY, remaining); INSERT INTO shop_stock VALUES ('lamp', 100)`);
    source = new DataSource({ ...createDataSourceOptions(`sqlite:${file}`), entities: [Stock] });
  });

  afterEach(async () => {
    other.close();
    await source.destroy();
    await rm(folder, { recursive: true, force: true });
  });

  const readCommitted = () => other.prepare('SELECT * FROM shop_stock ORDER BY sku').raw().all().flat();

  describe.each<[string, (stock: Repository<Stock>) => Promise<unknown>]>([
    ['update()', (stock) => stock.update({ sku: 'lamp' }, { remaining: 0 })],
    ['save()', (stock) => stock.save({ sku: 'lamp', remaining: 0 })],
    ['a transaction', (stock) => stock.manager.transaction((manager) => manager.delete(Stock, { sku: 'lamp' }))],
    ['a write that returns rows', (stock) => stock.query('UPDATE shop_stock SET remaining = ? RETURNING sku', [0])],
    ['BEGIN IMMEDIATE', (stock) => stock.query('BEGIN IMMEDIATE')],
  ])('after %s has failed with SQLITE_BUSY', (_, write) => {
    let stock: Repository<Stock>;

    beforeEach(async () => {
      stock = (await source.initialize()).getRepository(Stock);
      other.exec('BEGIN IMMEDIATE');
      await expect(write(stock)).rejects.toMatchObject({ code: 'SQLITE_BUSY' });
      other.exec('COMMIT');
    });

    it('reads what others commit', async () => {
      await stock.find();
      other.exec('UPDATE shop_stock SET remaining = 99');

      expect(await stock.find()).toEqual([{ sku: 'lamp', remaining: 99 }]);
    });

    it('commits later writes, but not the failed one', async () => {
      await stock.insert({ sku: 'chair', remaining: 1 });
      expect(readCommitted()).toEqual(['chair', 1, 'lamp', 100]);

      await stock.save({ sku: 'chair', remaining: 2 });
      expect(readCommitted()).toEqual(['chair', 2, 'lamp', 100]);
    });
  });

  it('flushes each commit to disk', async () => {
    await source.initialize();

    const FULL = 2;
    expect(await source.query('PRAGMA synchronous')).toEqual([{ synchronous: FULL }]);
  });

  it('switches to WAL although another connection has locked the file at first', async () => {
    other.exec('BEGIN EXCLUSIVE');
    // Much longer than the busy timeout.
    await Promise.all([source.initialize(), setTimeout(200).then(() => other.exec('COMMIT'))]);

    expect(await source.query('PRAGMA journal_mode')).toEqual([{ journal_mode: 'wal' }]);
  });
});
