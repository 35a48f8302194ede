import { jest } from '@jest/globals';
import { type INestApplicationContext, Injectable, Logger } from '@nestjs/common';
import { DataSource, type EntityManager } from 'typeorm';
import { Locked, type LockModuleOptions, memory } from 'nestjs-locked';
import { clsTransactions, type TransactionClient } from 'nestjs-locked/fencing';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { boot } from '../../../../support/nest/application.js';
import { createTypeOrmHost } from './cls.fixture.js';

@Injectable()
class Service {
  @Locked('account:1', { transaction: true })
  async fenced(work: () => Promise<unknown>): Promise<unknown> {
    return await work();
  }
}

describe('nestjs-cls with TypeORM', () => {
  const bank = useBank('postgres');
  let dataSource: DataSource;
  let host: Awaited<ReturnType<typeof createTypeOrmHost>>;
  let app: INestApplicationContext | undefined;
  let warnings: unknown[];

  async function start(options: Partial<LockModuleOptions>, services = [Service]) {
    const providers = [...services, { provide: DataSource, useValue: dataSource }, { provide: 'host', useValue: host }];
    return (app = await boot({ providers }, { backend: memory(), ...options }));
  }

  beforeEach(async () => {
    dataSource = await new DataSource({ type: 'postgres', url: bank.url }).initialize();
    host = await createTypeOrmHost(dataSource);
    warnings = [];
    jest.spyOn(Logger.prototype, 'warn').mockImplementation((message: unknown) => void warnings.push(message));
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    await app?.close();
    app = undefined;
    await dataSource.destroy();
  });

  it('is refused, because a nested transaction of TypeORM could leave the fenced one open', () => {
    expect(() => clsTransactions(host)).toThrow(/does not support the TypeORM adapter.*guard\(\)/);
  });

  const createBareClient = (): TransactionClient<EntityManager> => ({
    client: dataSource,
    transaction: (work) => dataSource.transaction(work),
    query: (tx, sql) => tx.query(sql),
  });

  it.each([
    ['a data source that does not join', () => ({ joinRepositories: false })],
    ['a client without the host', () => ({ transactions: createBareClient() })],
  ])('warns at startup if `transaction` uses %s', async (_, createOptions) => {
    await start(createOptions());
    expect(warnings).toEqual([expect.stringMatching(/Service\.fenced.*clsTransactions\(txHost\)/)]);
  });

  it('does not warn with default options', async () => {
    await start({});
    expect(warnings).toEqual([]);
  });

  it('does not warn if no method uses `transaction`', async () => {
    await start({ joinRepositories: false }, []);
    expect(warnings).toEqual([]);
  });
});
