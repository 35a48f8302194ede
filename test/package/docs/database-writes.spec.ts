// Runs the examples of "Database writes" on Redis and PostgreSQL, and those of its checklist with their mistakes.
import { resolve } from 'node:path';
import { jest } from '@jest/globals';
import type { INestApplication, Type } from '@nestjs/common';
import { DataSource } from 'typeorm';
import { allowWarnings } from '../../support/allow-warnings.js';
import { readCodeBlocks } from '../../support/manual.js';
import { until } from '../../support/nest/application.js';
import { AuditEntry, Backorder, Delivery, type ShopService, User } from './contexts/transaction-checklist.js';
import { DATABASE_WRITES, DatabaseShop } from './database-shop.js';
import { replacePassage } from './import-example.js';

const CHECKLIST = 'docs/guides/transaction-checklist.md';

/** What the examples of the checklist use without an import. */
const IMPORTS = `
import { BadRequestException, Injectable, NotFoundException, UnauthorizedException } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { afterCommit, detached, Locked } from 'nestjs-locked';
import { EntityManager, Repository } from 'typeorm';
import { AuditEntry, Backorder, Delivery, User, verifyPassword } from '${resolve('test/package/docs/contexts/transaction-checklist.ts')}';
import { Item } from './item.entity.js';
import { ShopService } from './shop.service.js';
`;

// One test makes a callback of afterCommit() fail with a duplicate key, which is logged.
allowWarnings(/^NESTJS_LOCKED_KEY /, /afterCommit/, /duplicate key value/);

const log = jest.spyOn(console, 'log').mockReturnValue(undefined);
let shop: DatabaseShop;
let shopService: Type<ShopService>;
let item: Type;

const query = (sql: string) => shop.postgres.administer((send) => send(sql));
const setStock = (stock: number) => query(`UPDATE item SET stock = ${stock}`);
const readItems = () => query('SELECT stock FROM item');
const readExample = async (heading: string) => (await readCodeBlocks(CHECKLIST, heading))[0] ?? '';

/** Starts an instance with the one class of an example, and returns that service. */
async function startService<Service>(code: string, appModule?: Type): Promise<Service> {
  const exported = await shop.project.importCode<Record<string, Type<Service>>>(IMPORTS + code);
  const [service] = Object.values(exported);
  if (!service) throw new Error('The example exports no class.');
  const entities = [item, User, Backorder, AuditEntry, Delivery];
  const app = await shop.startInstance({
    providers: [service, shopService],
    entities,
    ...(appModule && { appModule }),
  });
  await query('TRUNCATE "user", backorder, audit_entry, delivery');
  return app.get(service);
}

beforeAll(async () => {
  shop = await DatabaseShop.create();
  shopService = (await shop.project.importFile<{ ShopService: Type<ShopService> }>('src/shop.service.ts')).ShopService;
  item = (await shop.project.importFile<{ Item: Type }>('src/item.entity.ts')).Item;
}, 120_000);
beforeEach(async () => {
  log.mockClear();
  await setStock(3);
});
afterEach(() => shop.closeInstances());
afterAll(() => shop.stop());

describe('the shop', () => {
  const buy = async (app: INestApplication, id: string) =>
    (await fetch(`${await app.getUrl()}/items/${id}/sales`, { method: 'POST' })).status;

  it('sells exactly the stock in two instances, and announces each sale', async () => {
    const apps = [await shop.startInstance(), await shop.startInstance()];
    const statuses = await Promise.all(apps.flatMap((app) => ['1', '01', '001'].map((id) => buy(app, id))));
    expect(statuses.sort((a, b) => a - b)).toEqual([201, 201, 201, 409, 409, 409]);
    expect(await readItems()).toEqual([{ stock: 0 }]);
    expect(log).toHaveBeenCalledTimes(3);
  });

  it("sells exactly the stock with the README's version of the method", async () => {
    const [method = ''] = await readCodeBlocks('README.md', 'Everyday use');
    const code = `
      import { ConflictException } from '@nestjs/common';
      @Injectable()
      export class ReadmeService {
        @InjectRepository(Item) items;
        ${method}
      }`;
    const services = [await startService<ShopService>(code), await startService<ShopService>(code)];
    const sales = await Promise.allSettled(services.flatMap((service) => [1, 1, 1].map((id) => service.sell(id))));
    expect(sales.filter(({ status }) => status === 'fulfilled')).toHaveLength(3);
    expect(await readItems()).toEqual([{ stock: 0 }]);
  });

  it('rejects another spelling of the ID, which locks a different key', async () => {
    const app = await shop.startInstance();
    await expect(app.get(shopService).sell('01' as never)).rejects.toMatchObject({ code: 'LOCK_KEY' });
  });

  it('neither stores nor announces a sale whose commit fails', async () => {
    const app = await shop.startInstance();
    app.get(DataSource).subscribers.push({ beforeTransactionCommit: () => Promise.reject(new Error('refused')) });
    await expect(app.get(shopService).sell(1)).rejects.toThrow('refused');
    expect(await readItems()).toEqual([{ stock: 3 }]);
    expect(log).not.toHaveBeenCalled();
  });
});

describe('the example of "Microservices" that stores the ID of a message', () => {
  interface DeliveryService {
    receive(messageId: string, id: number, count: number): Promise<void>;
  }

  it('applies each message once, although two instances receive it', async () => {
    const [code = ''] = await readCodeBlocks('docs/integrations/message-consumers.md', 'Ordering and duplicates');
    const services = [await startService<DeliveryService>(code), await startService<DeliveryService>(code)];
    await Promise.all(services.flatMap((service) => ['a', 'b'].map((messageId) => service.receive(messageId, 1, 10))));
    expect(await readItems()).toEqual([{ stock: 23 }]);
  });
});

describe('a write before a deliberate throw', () => {
  interface LoginService {
    logIn(id: number, password: string): Promise<void>;
  }

  async function failFiveTimes(code: string): Promise<LoginService> {
    const service = await startService<LoginService>(code);
    await query('INSERT INTO "user" VALUES (1, 0)');
    await service.logIn(1, 'right');
    for (let count = 0; count < 5; count++) await expect(service.logIn(1, 'wrong')).rejects.toThrow('Unauthorized');
    return service;
  }

  it('locks the user out if the error is thrown outside the transaction', async () => {
    const service = await failFiveTimes(await readExample('A write before a deliberate throw'));
    await expect(service.logIn(1, 'right')).rejects.toThrow('Unauthorized');
  });

  it('counts no failure if the error is thrown inside it', async () => {
    const code = await readExample('A write before a deliberate throw');
    await failFiveTimes(replacePassage(code, 'return isValid;', 'if (!isValid) throw new UnauthorizedException(); $&'));
    expect(await query('SELECT failures FROM "user"')).toEqual([{ failures: 0 }]);
  });
});

describe('an independent write', () => {
  interface ReturnService {
    takeBack(id: number, count: number): Promise<void>;
  }

  const readEntries = () => query('SELECT * FROM audit_entry');

  it('stores the entry and the stock', async () => {
    const service = await startService<ReturnService>(await readExample('An independent write'));
    await service.takeBack(1, 2);
    await until(async () => (await readEntries()).length === 1);
    expect(await readItems()).toEqual([{ stock: 5 }]);
  });

  it('stores the entry of a method that throws', async () => {
    const service = await startService<ReturnService>(await readExample('An independent write'));
    await expect(service.takeBack(1, 0)).rejects.toThrow('Bad Request');
    await until(async () => (await readEntries()).length === 1);
    expect(await readItems()).toEqual([{ stock: 3 }]);
  });

  it('fails the whole call without detached(), although its error is caught', async () => {
    const example = await readExample('An independent write');
    const code = replacePassage(example, /detached\(\(\) => (.*)\)\.catch.*/, 'void $1.catch(() => undefined);');
    const service = await startService<ReturnService>(code);
    await expect(service.takeBack(1, 2)).rejects.toMatchObject({ name: 'LockUsageError' });
    expect([await readItems(), await readEntries()]).toEqual([[{ stock: 3 }], []]);
  });
});

describe('a call of another locked method', () => {
  interface OrderService {
    order(id: number): Promise<void>;
  }

  const readOrder = () => readExample('A call of another locked method');

  it('stores a sale and then a backorder if the caller checks first', async () => {
    const service = await startService<OrderService>(await readOrder());
    await setStock(1);
    await Promise.all([service.order(1), service.order(1)]);
    expect(await readItems()).toEqual([{ stock: 0 }]);
    expect(await query('SELECT * FROM backorder')).toEqual([{ itemId: 1 }]);
  });

  it('rolls the backorder back if the caller catches the error', async () => {
    const code = replacePassage(
      await readOrder(),
      /if \(item\.stock > 0\) (.*)\n *else (.*)/,
      'try { $1 } catch { $2 }',
    );
    const service = await startService<OrderService>(code);
    await setStock(0);
    await expect(service.order(1)).rejects.toMatchObject({ name: 'LockUsageError', cause: { message: 'Sold out' } });
    expect(await query('SELECT * FROM backorder')).toEqual([]);
  });
});

describe('an unawaited query, and a nested isolation level', () => {
  interface StockService {
    restock(id: number, count: number): Promise<void>;
  }

  const readRestock = () => readExample('An unawaited query');
  const readSerializable = async () =>
    replacePassage(
      await readRestock(),
      /this\.db\.(increment.*);/,
      "this.db.transaction('SERIALIZABLE', (tx) => tx.$1);",
    );
  /** The entry's primary key makes the method's own entry fail. */
  const blockAuditEntry = () => query('INSERT INTO audit_entry VALUES (1)');

  it('stores the stock and the audit entry', async () => {
    const service = await startService<StockService>(await readRestock());
    await service.restock(1, 2);
    expect(await readItems()).toEqual([{ stock: 5 }]);
    expect(await query('SELECT * FROM audit_entry')).toEqual([{ itemId: 1 }]);
  });

  it('refuses a stronger level', async () => {
    const service = await startService<StockService>(await readSerializable());
    await expect(service.restock(1, 2)).rejects.toMatchObject({
      name: 'LockUsageError',
      message: expect.stringContaining('isolation level'),
    });
    expect(await readItems()).toEqual([{ stock: 3 }]);
  });

  it('accepts that level if the data source has it', async () => {
    const blocks = await readCodeBlocks(DATABASE_WRITES, 'Sell an item');
    const setup = blocks.find((code) => code.startsWith('// src/app.module.ts')) ?? '';
    const { AppModule } = await shop.project.importCode<{ AppModule: Type }>(
      replacePassage(setup, "type: 'postgres',", "$& isolationLevel: 'SERIALIZABLE',"),
    );
    const service = await startService<StockService>(await readSerializable(), AppModule);
    await service.restock(1, 2);
    expect(await readItems()).toEqual([{ stock: 5 }]);
  });

  it('keeps the stock if the query in afterCommit() fails', async () => {
    const service = await startService<StockService>(await readRestock());
    await blockAuditEntry();
    await service.restock(1, 2);
    expect(await readItems()).toEqual([{ stock: 5 }]);
  });

  it('loses the stock if an unawaited query fails, although its error is caught', async () => {
    const code = replacePassage(await readRestock(), /afterCommit\(\(\) => (.*)\);/, 'void $1.catch(() => undefined);');
    const service = await startService<StockService>(code);
    await blockAuditEntry();
    await expect(service.restock(1, 2)).rejects.toThrow();
    expect(await readItems()).toEqual([{ stock: 3 }]);
  });
});
