// Checks what docs/reference/fencing.md and the TypeORM guide say about a body that becomes one transaction.
import { Test, type TestingModule } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Locked, LockModule, memory } from 'nestjs-locked';
import { DataSource } from 'typeorm';
import { createStock, FencingFixture, readSold, Stock } from '../../../../support/fencing/fencing.fixture.js';

class Service {
  @Locked('stock', { transaction: true })
  async run<T>(body: () => Promise<T>): Promise<T> {
    return await body();
  }
}

describe('a method with a transaction on PostgreSQL', () => {
  let fixture: FencingFixture;
  let app: TestingModule;
  let service: Service;
  let dataSource: DataSource;

  const select = async (expression: string) =>
    (await dataSource.query<[{ value: string }]>(`SELECT ${expression}::text AS value`))[0].value;

  beforeAll(async () => {
    fixture = await FencingFixture.start('postgres');
    const imports = [
      TypeOrmModule.forRoot(fixture.options({ isolationLevel: 'SERIALIZABLE' })),
      LockModule.forRoot({ backend: memory(), strict: true }),
    ];
    app = await (await Test.createTestingModule({ imports, providers: [Service] }).compile()).init();
    [service, dataSource] = [app.get(Service), app.get(DataSource)];
  }, 120_000);
  afterAll(async () => {
    await app.close();
    await fixture.stop();
  });

  it('has the isolation level of the data source', async () => {
    expect(await service.run(() => select("current_setting('transaction_isolation')"))).toBe('serializable');
  });

  it.each([
    [1, 'now()'],
    [2, 'clock_timestamp()'],
  ])('sees %d different times when it reads %s twice', async (count, clock) => {
    const times = await service.run(async () => new Set([await select(clock), await select(clock)]));
    expect(times.size).toBe(count);
  });

  it('fails and rolls back after it has caught a duplicate key', async () => {
    const { id } = await createStock(dataSource);
    const call = service.run(async () => {
      await dataSource.manager.update(Stock, id, { sold: 1 });
      await Promise.allSettled([dataSource.manager.insert(Stock, { id, sold: 0 })]);
    });
    await expect(call).rejects.toThrow(/duplicate key|abort/);
    expect(await readSold(dataSource, id)).toBe(0);
  });
});
