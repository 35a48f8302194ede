import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { jest } from '@jest/globals';
import type { INestApplication, Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { DataSource } from 'typeorm';
import { allowWarnings } from '../../support/allow-warnings.js';
import { readCodeBlocks } from '../../support/manual.js';
import { type SqlServer, startSqlServer } from '../../support/servers/sql-server.js';
import type { ShopService } from './contexts/protect-a-write.js';
import { readPages } from './snippet.js';

const QUICK_START = 'docs/guides/quick-start.md';
const IMPORT = /^import [^;]*;$/gm;
const pages = await readPages();

/** The code of each file of the quick start, by its name. */
const files: Record<string, string> = Object.fromEntries(
  (pages.get(QUICK_START) ?? []).flatMap(({ file, code }) => (file ? [[basename(file), code]] : [])),
);
const [service = '', setup = '', checkout = ''] = (pages.get('README.md') ?? []).map(({ code }) => code);

/** Imports the files of the quick start. snippets.spec.ts checks their types. */
async function importShop(): Promise<{ ShopModule: Type; ShopService: Type<ShopService> }> {
  await mkdir('.tmp', { recursive: true });
  const folder = await mkdtemp(resolve('.tmp/readme-'));
  try {
    for (const [name, code] of Object.entries(files)) await writeFile(join(folder, name), code);
    const module = (await import(join(folder, 'shop.module.ts'))) as { ShopModule: Type };
    const service = (await import(join(folder, 'shop.service.ts'))) as { ShopService: Type<ShopService> };
    return { ...module, ...service };
  } finally {
    await rm(folder, { recursive: true });
  }
}

allowWarnings(/^NESTJS_LOCKED_KEY /);

it.each([
  ['shop.service.ts', service],
  ['shop.module.ts', setup],
])('README.md shows %s of the quick start, with fewer imports', (name, shown) => {
  const split = (code: string) => ({
    imports: code.match(IMPORT) ?? [],
    body: code.replace(IMPORT, '').replace(`// src/${name}`, '').trim(),
  });
  const { imports, body } = split(files[name] ?? '');
  expect(split(shown).body).toBe(body);
  expect(imports).toEqual(expect.arrayContaining(split(shown).imports));
});

describe('the checkout of README.md', () => {
  /** Removes comments, layout, and the advice that follows the first sentence of an error message. */
  const normalise = (code: string): string =>
    code.replace(/\/\/.*|(?<=new Error\(`[^`.]*\.)[^`]*/g, '').replace(/\s|,(?=\s*[)\]}])/g, '');
  const readSample = async (name: string) => normalise(await readFile(`sample-app/src/orders/${name}`, 'utf8'));

  it('has two methods of the sample', async () => {
    const sample = await readSample('orders.service.ts');
    const methods = checkout.split(/(?<=^\}\n)\n/m).map(normalise);
    expect(methods).toHaveLength(2);
    for (const method of methods) expect(sample).toContain(method);
  });

  it("quotes the decorator of the sample's reserve()", async () => {
    const decorator = String(/\/\/ (@Locked.*)/.exec(checkout)?.[1]);
    expect(await readSample('reservations.service.ts')).toContain(normalise(`${decorator} async reserve(`));
  });
});

describe('the shop of README.md, in two applications on PostgreSQL', () => {
  const apps: INestApplication[] = [];
  const log = jest.spyOn(console, 'log').mockReturnValue(undefined);
  let server: SqlServer;
  let shop: ShopService;
  let dataSource: DataSource;

  const readItems = () => dataSource.query<object[]>('SELECT stock FROM item');
  const buy = async (app: INestApplication, id: string) =>
    (await fetch(`${await app.getUrl()}/items/${id}/sales`, { method: 'POST' })).status;

  beforeAll(async () => {
    server = await startSqlServer('postgres');
    process.env['DATABASE_URL'] = server.adminUrl;
    const example = await importShop();
    while (apps.length < 2) {
      const app = await NestFactory.create(example.ShopModule, { logger: ['error', 'warn'], abortOnError: false });
      apps.push(app);
      await app.listen(0, '127.0.0.1');
      [shop, dataSource] = [app.get(example.ShopService), app.get(DataSource)];
    }
    const [sql = ''] = await readCodeBlocks(QUICK_START, 'Run two instances');
    await dataSource.query(sql);
  }, 120_000);
  beforeEach(async () => {
    log.mockClear();
    await dataSource.query('UPDATE item SET stock = 3');
  });
  afterAll(async () => {
    await Promise.all(apps.map((app) => app.close()));
    await server.stop();
  });

  it('sells exactly the stock, and announces each sale', async () => {
    const statuses = await Promise.all(apps.flatMap((app) => ['1', '01', '001'].map((id) => buy(app, id))));
    expect(statuses.sort((a, b) => a - b)).toEqual([201, 201, 201, 409, 409, 409]);
    expect(await readItems()).toEqual([{ stock: 0 }]);
    expect(log).toHaveBeenCalledTimes(3);
  });

  it('rejects another spelling of the ID, which locks a different key', async () => {
    await expect(shop.sell('01' as never)).rejects.toThrow('Not Found');
  });

  it('neither stores nor announces a sale whose commit fails', async () => {
    dataSource.subscribers.push({ beforeTransactionCommit: () => Promise.reject(new Error('refused')) });
    await expect(shop.sell(1).finally(() => dataSource.subscribers.pop())).rejects.toThrow('refused');
    expect(await readItems()).toEqual([{ stock: 3 }]);
    expect(log).not.toHaveBeenCalled();
  });
});
