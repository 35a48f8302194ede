// Runs what the guide to environments says about the choice of backends, on SQLite.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DynamicModule, INestApplicationContext } from '@nestjs/common';
import { ConfigModule } from '@nestjs/config';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { LockService } from 'nestjs-locked';
import { sqliteDriver } from '../../support/clients/sqlite-engines.js';
import { readCodeBlocks } from '../../support/manual.js';
import { boot, callWhileHeldAndFree, getResultOrCode } from '../../support/nest/application.js';
import { importCode, replacePassage } from './import-example.js';

let app: INestApplicationContext;
let folder: string;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'environment-backends-'));
});
afterEach(async () => {
  await app.close();
  await rm(folder, { recursive: true });
});

it.each([
  ['staging', 'sqlite'],
  ['development', 'memory'],
])('keeps the locks of %s in %s', async (environment, backend) => {
  const [code = ''] = await readCodeBlocks('docs/guides/environments.md', 'Use your database in one environment');
  const { lockModule } = await importCode<{ lockModule: DynamicModule }>(`
    import { ConfigService } from '@nestjs/config';
    import { LockModule } from 'nestjs-locked';
    ${replacePassage(code, 'LockModule.', 'export const lockModule = LockModule.')}`);
  const imports = [
    ConfigModule.forRoot({ isGlobal: true, load: [() => ({ APP_ENV: environment, LOCK_URL: 'memory:' })] }),
    TypeOrmModule.forRoot({ type: 'better-sqlite3', driver: sqliteDriver(), database: join(folder, 'shop.db') }),
    lockModule,
  ];
  app = await Test.createTestingModule({ imports }).compile();
  await app.init();
  const locks = app.get(LockService);
  const second = locks.using('order:7', () => locks.acquire('order:7', { wait: 0, reentrant: false }));
  await expect(second).rejects.toMatchObject({ code: 'LOCK_BUSY', key: `shop-${environment}:order:7`, backend });
});

describe('a second entry of backends with the same URL', () => {
  async function start(url: string): Promise<LockService> {
    app = await boot({}, { backends: { default: url, second: { backend: url, wait: 0 } } });
    return app.get(LockService);
  }

  it('is not reentrant with the first', async () => {
    const locks = await start(`sqlite:${join(folder, 'locks.db')}`);
    const nested = () => locks.using('order:7', () => locks.on('second').using('order:7', () => 'ran'));
    expect(await getResultOrCode(nested)).toBe('LOCK_BUSY');
  });

  it('has its own locks on memory:', async () => {
    const locks = await start('memory:');
    const useSecond = () => locks.on('second').using('order:7', () => 'ran');
    expect(await callWhileHeldAndFree(app, 'order:7', useSecond)).toEqual(['ran', 'ran']);
  });
});
