import type { INestApplicationContext } from '@nestjs/common';
import { Locked, type LockModuleOptions, memory } from 'nestjs-locked';
import { Locker } from 'nestjs-locked/core';
import { fencedTransaction, typeorm } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { MYSQL_ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { boot, until } from '../../../../support/nest/application.js';
import { LOCK, OLD_SNAPSHOT } from './describe-row-locks.js';

const READ = 'SELECT balance FROM accounts WHERE id = 1';

describe.each(MYSQL_ENGINES)('on %s', (engine) => {
  const bank = useBank(engine);
  const warnings = captureWarnings();
  let source: DataSource;
  let app: INestApplicationContext | undefined;

  beforeAll(async () => (source = await new DataSource({ type: engine, url: bank.adminUrl }).initialize()));
  afterEach(() => app?.close());
  afterAll(() => source.destroy());

  class Shop {
    @Locked('shop', { transaction: true })
    async order(): Promise<void> {
      await source.query(READ);
      await this.reserve();
    }

    @Locked('shop', { transaction: true, batch: 10 })
    async orderAll(items: readonly number[]): Promise<readonly number[]> {
      await source.query(READ);
      await source.transaction(() => source.query(LOCK).then(() => source.query(READ)));
      return items;
    }

    @Locked('shop', { transaction: true })
    async reserve(): Promise<void> {
      await source.query(LOCK);
      await source.query(READ);
    }
  }

  async function start(options?: Partial<LockModuleOptions>): Promise<Shop> {
    const providers = [Shop, { provide: DataSource, useValue: source }];
    app = await boot({ providers }, { backend: memory(), ...options });
    return app.get(Shop);
  }

  it('refuses the read after the row lock of a method only if it has joined a caller that has read', async () => {
    const shop = await start();
    await shop.reserve();
    await expect(shop.order()).rejects.toMatchObject(OLD_SNAPSHOT);
    await expect(shop.order()).rejects.toThrow('Shop.reserve locked a row');
  });

  it('lets `strict` allow such a read in a method with `batch`', async () => {
    await expect((await start()).orderAll([1])).rejects.toMatchObject(OLD_SNAPSHOT);
    await app?.close();
    await (await start({ strict: { allow: ['fencing-old-snapshot'] } })).orderAll([1]);
    // A method warns only once, so a later engine gets no warning.
    for (const warning of warnings) expect(warning).toContain('Shop.orderAll locked a row');
  });

  it("lets the package's own backend wait with GET_LOCK inside a fenced transaction", async () => {
    const open = () => new Locker(typeorm({ dataSource: source, createTable: true }));
    const [own, holder, waiter] = [open(), open(), open()];
    const isBlocked = async () => (await bank.query('SHOW PROCESSLIST')).some((row) => row['State'] === 'User lock');
    const first = await holder.acquire('rate');
    // Each waiter takes a session lock, and the second one blocks on that of the first.
    const otherWait = waiter.using('rate', () => undefined);
    const call = own.using('order', (lease) =>
      fencedTransaction(source, lease, () => own.using('rate', () => source.query(READ))),
    );
    await until(isBlocked);
    await first.release();
    expect([await call, warnings]).toEqual([[{ balance: 100 }], []]);
    await otherWait;
    await Promise.all([own, holder, waiter].map((locker) => locker.close()));
  });
});
