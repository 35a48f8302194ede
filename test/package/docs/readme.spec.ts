import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { DynamicModule, Type } from '@nestjs/common';
import { Test, type TestingModule } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource } from 'typeorm';
import { FencingFixture } from '../../integration/fencing/fencing.fixture.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { startServer } from '../../support/servers/start-server.js';
import { Item } from './contexts/readme.js';
import { Assembler } from './program.js';
import { readPages } from './snippet.js';

interface Shop {
  sell(id: unknown): Promise<void>;
}

interface Example {
  readonly ShopService: Type<Shop>;
  readonly createLockModule: () => DynamicModule;
}

/** Imports the first two code blocks, with the URL of the test's Redis server and `strict`. snippets.spec.ts checks their types. */
async function importExample(redisUrl: string): Promise<Example> {
  const [service, module] = (await readPages()).get('README.md') ?? [];
  if (!service || !module) throw new Error('README.md must start with a service and the options of LockModule.');
  const factory = module.code
    .replace(/^LockModule/m, 'export const createLockModule = () => $&')
    .replace(/'redis:[^']*'/, () => `${JSON.stringify(redisUrl)}, strict: true`);
  const { source } = new Assembler([service.page]).assemble({ ...service, code: service.code + factory });
  // The relative imports need a folder as deep as the assembler's, which snippets.spec.ts may delete at any time.
  await mkdir('.tmp/readme', { recursive: true });
  const folder = await mkdtemp(resolve('.tmp/readme/example-'));
  try {
    await writeFile(join(folder, 'shop.ts'), source);
    return (await import(join(folder, 'shop.ts'))) as Example;
  } finally {
    await rm(folder, { recursive: true });
  }
}

allowWarnings(/^NESTJS_LOCKED_KEY /);

describe('the opening example of README.md, in two applications on PostgreSQL and Redis', () => {
  let fixture: FencingFixture;
  let redis: Awaited<ReturnType<typeof startServer>>;
  let apps: [TestingModule, TestingModule];
  let shops: [Shop, Shop];
  let dataSource: DataSource;

  const readStock = async () => (await dataSource.manager.findOneByOrFail(Item, { id: 1 })).stock;

  beforeAll(async () => {
    [fixture, redis] = await Promise.all([FencingFixture.start('postgres'), startServer('redis')]);
    await fixture.createTable('CREATE TABLE item (id integer PRIMARY KEY, stock integer NOT NULL)', 'item');
    const { ShopService, createLockModule } = await importExample(redis.url);
    const start = async (): Promise<TestingModule> => {
      const database = TypeOrmModule.forRoot(fixture.options({ entities: [Item] }));
      const imports = [database, TypeOrmModule.forFeature([Item]), createLockModule()];
      return await (await Test.createTestingModule({ imports, providers: [ShopService] }).compile()).init();
    };
    apps = [await start(), await start()];
    shops = [apps[0].get(ShopService), apps[1].get(ShopService)];
    dataSource = apps[0].get(DataSource);
  }, 120_000);
  beforeEach(() => dataSource.manager.save(Item, { id: 1, stock: 3 }));
  afterAll(async () => {
    await Promise.all(apps.map((app) => app.close()));
    await Promise.all([fixture.stop(), redis.stop()]);
  });

  it('sells exactly the stock', async () => {
    const results = await Promise.allSettled([...shops, ...shops, ...shops].map((shop) => shop.sell(1)));
    const failures = results.flatMap((result) => (result.status === 'rejected' ? String(result.reason) : []));
    expect(failures).toEqual(Array(3).fill('ConflictException: Sold out'));
    expect(await readStock()).toBe(0);
  });

  it('rejects another spelling of the ID, which locks a different key', async () => {
    await expect(shops[0].sell('01')).rejects.toThrow('Not Found');
  });

  it("writes in the method's transaction", async () => {
    dataSource.subscribers.push({ afterUpdate: () => Promise.reject(new Error('after the write')) });
    await expect(shops[0].sell(1).finally(() => dataSource.subscribers.pop())).rejects.toThrow('after the write');
    expect(await readStock()).toBe(3);
  });
});
