// Runs the advice of "Tests with a database" for tests that mock the date.
import { jest } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { fenceEntity } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import { boot, getResultOrCode } from '../../support/nest/application.js';
import { startPostgres } from '../../support/servers/sql-server.js';

@Injectable()
class Shop {
  @Locked('item:1', { transaction: true })
  sell(): Promise<string> {
    return Promise.resolve('sold');
  }
}

/** Stands for one test, which starts its own application. */
async function sellOn(date: string, dataSource: DataSource): Promise<unknown> {
  jest.useFakeTimers({ now: new Date(date), advanceTimers: true, doNotFake: ['nextTick', 'setImmediate'] });
  const app = await boot({ providers: [Shop, { provide: DataSource, useValue: dataSource }] }, { backend: 'memory:' });
  try {
    return await getResultOrCode(() => app.get(Shop).sell());
  } finally {
    await app.close();
    jest.useRealTimers();
  }
}

it('refuses the token of an earlier date, until the fence table is emptied', async () => {
  const server = await startPostgres();
  const entities = [fenceEntity('postgres')];
  const dataSource = new DataSource({ type: 'postgres', url: server.adminUrl, entities, synchronize: true });
  try {
    await dataSource.initialize();
    expect(await sellOn('2024-06-01', dataSource)).toBe('sold');
    expect(await sellOn('2024-01-01', dataSource)).toBe('LOCK_STALE_TOKEN');

    await dataSource.query('TRUNCATE nestjs_locked_fences');
    expect(await sellOn('2024-01-01', dataSource)).toBe('sold');
  } finally {
    await dataSource.destroy();
    await server.stop();
  }
}, 120_000);
