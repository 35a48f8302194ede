// Runs the examples of "Services that call each other" with the shop of "Database writes".
import { resolve } from 'node:path';
import { jest } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { EventEmitter2 } from '@nestjs/event-emitter';
import { LockService } from 'nestjs-locked';
import { DataSource } from 'typeorm';
import { allowWarnings } from '../../support/allow-warnings.js';
import { Gate } from '../../support/gate.js';
import { readCodeBlocks } from '../../support/manual.js';
import { Order } from './contexts/joined-methods.js';
import { DatabaseShop } from './database-shop.js';

const PAGE = 'docs/reference/joined-methods.md';

/** What the examples use without an import. */
const IMPORTS = `
import { ConflictException, Injectable } from '@nestjs/common';
import { afterCommit, formatKey, Locked } from 'nestjs-locked';
import { EventEmitter2, InjectRepository, Order, Repository } from '${resolve('test/package/docs/contexts/joined-methods.ts')}';
import { ShopService } from './shop.service.js';
`;

interface Services {
  place(itemIds: number[]): Promise<unknown>;
  confirm(id: number): Promise<unknown>;
}

const EXAMPLES = [
  {
    heading: 'Services that call each other',
    call: (service: Services) => service.place([1]),
    keys: ['item:1'],
    orders: [{ isConfirmed: false }, { isConfirmed: false }],
  },
  {
    heading: 'Keys that are known only after a read',
    call: (service: Services) => service.confirm(1),
    keys: ['item:1', 'order:1'],
    orders: [{ isConfirmed: true }],
  },
];

allowWarnings(/was lost after .* \(reason: maxHold\)/);

jest.spyOn(console, 'log').mockReturnValue(undefined);
let shop: DatabaseShop;

const query = (sql: string) => shop.postgres.administer((send) => send(sql));

/** Starts an instance with the one class of an example, three items in stock, and one unconfirmed order. */
async function startExample(code: string) {
  const [service] = Object.values(await shop.project.importCode<Record<string, Type<Services>>>(IMPORTS + code));
  if (!service) throw new Error('The example exports no class.');
  const { ShopService } = await shop.project.importFile<{ ShopService: Type }>('src/shop.service.ts');
  const { Item } = await shop.project.importFile<{ Item: Type }>('src/item.entity.ts');
  const app = await shop.startInstance({ providers: [service, ShopService, EventEmitter2], entities: [Item, Order] });
  await query('UPDATE item SET stock = 3');
  await query('TRUNCATE orders RESTART IDENTITY');
  await query(`INSERT INTO orders ("itemIds") VALUES ('{1}')`);
  return { service: app.get(service), dataSource: app.get(DataSource) };
}

beforeAll(async () => {
  shop = await DatabaseShop.create();
}, 120_000);
afterEach(() => shop.closeInstances());
afterAll(() => shop.stop());

describe.each(EXAMPLES)('$heading', ({ heading, call, keys, orders }) => {
  const readExample = async () => (await readCodeBlocks(PAGE, heading))[0] ?? '';

  it('stores the order and the sale', async () => {
    const { service } = await startExample(await readExample());
    await call(service);
    expect(await query('SELECT stock FROM item')).toEqual([{ stock: 2 }]);
    expect(await query('SELECT "isConfirmed" FROM orders')).toEqual(orders);
  });

  it('frees its keys after maxHold if the joined method hangs, and stores nothing', async () => {
    const { service, dataSource } = await startExample((await readExample()).replaceAll("'30s'", "'4s'"));
    const otherLocks = (await shop.startInstance()).get(LockService);
    // Imitates a query that gets no reply.
    const gate = new Gate();
    dataSource.subscribers.push({ beforeUpdate: () => gate.pass() });
    const hanging = Promise.allSettled([call(service)]);
    await gate.entered;
    try {
      await expect(otherLocks.using(keys, () => 'granted')).resolves.toBe('granted');
    } finally {
      gate.open();
    }

    expect(await hanging).toMatchObject([{ status: 'rejected', reason: { code: 'LOCK_LOST', reason: 'maxHold' } }]);
    expect(await query('SELECT stock FROM item')).toEqual([{ stock: 3 }]);
    expect(await query('SELECT "isConfirmed" FROM orders')).toEqual([{ isConfirmed: false }]);
  }, 60_000);
});
