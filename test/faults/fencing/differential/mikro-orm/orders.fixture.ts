// The entities of the programs with requests and with parallel branches, and their initial rows.
import type { Collection, EntitySchema, Options, Ref } from '@mikro-orm/postgresql';
import { type Driver, importDriver, type Version } from '../../../../support/fencing/mikro-orm/versions.fixture.js';

/** A NULL column is `undefined` with the option `forceUndefined`. */
type Nullable<T> = T | null | undefined;

export interface Address {
  city: string;
  zip: number;
}

export interface Order {
  id: number;
  total: Nullable<number>;
  version: number;
  note: Nullable<string>;
  seenAt: Nullable<Date>;
  extras: Nullable<Record<string, number>>;
  terms: Nullable<string>;
  shipping: Nullable<Address>;
  billing: Nullable<Address>;
  account: Nullable<Ref<Account>>;
  invoice: Nullable<Invoice>;
  lines: Collection<Line>;
  tags: Collection<Tag>;
}

export interface Invoice {
  id: number;
  order: Nullable<Order>;
}

export interface Line {
  id: number;
  price: number;
  order?: Order;
}

export interface Tag {
  id: number;
  orders: Collection<Order>;
}

export interface Account {
  id: number;
  balance: number;
}

export type Orders = Awaited<ReturnType<typeof openOrders>>;

/** Referenced tables come first. Order 2 has only NULL columns. */
const ROWS = {
  bank_accounts: 'VALUES (1, 5000), (2, 6000)',
  bonus_accounts: 'VALUES (1, 9), (2, 8)',
  orders: `(id, total, note, seen_at, extras, terms, shipping_city, shipping_zip, billing, account_id) VALUES
    (1, 10, 'new', '2020-01-01', '{"b": 1, "aa": 2}', 'net', 'Oslo', 1, '{"city": "Rome", "zip": 2}', 1),
    (2, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)`,
  invoices: 'VALUES (1, 1)',
  lines: 'VALUES (1, 1, 1), (2, 2, 1), (3, 3, 2), (4, 4, 2)',
  tags: 'VALUES (1), (2), (3)',
  orders_tags: 'VALUES (1, 1), (1, 3), (2, 2)',
};

export const TABLES = Object.keys(ROWS);
export const RESET = [
  ...TABLES.toReversed().map((table) => `DELETE FROM ${table}`),
  ...Object.entries(ROWS).map(([table, rows]) => `INSERT INTO ${table} ${rows}`),
].join(';');

/** Only MikroORM 7 allows two entities with the same class name. */
function defineEntities({ EntitySchema }: Driver, version: Version) {
  const id = { type: 'integer', primary: true, autoincrement: false };
  const optional = (type: string) => ({ type, nullable: true });
  const Address = new EntitySchema<Address>({
    name: 'Address',
    embeddable: true,
    properties: { city: optional('string'), zip: optional('integer') },
  });
  const Order: EntitySchema<Order> = new EntitySchema({
    name: 'Order',
    tableName: 'orders',
    properties: {
      id,
      total: optional('integer'),
      version: { type: 'integer', version: true },
      note: optional('string'),
      seenAt: optional('datetime'),
      extras: optional('json'),
      terms: { ...optional('string'), lazy: true },
      shipping: { kind: 'embedded', entity: () => Address, nullable: true },
      billing: { kind: 'embedded', entity: () => Address, nullable: true, object: true },
      account: { kind: 'm:1', entity: () => Account, nullable: true, ref: true },
      invoice: { kind: '1:1', entity: () => Invoice, nullable: true, mappedBy: 'order' },
      lines: { kind: '1:m', entity: () => Line, mappedBy: 'order', orphanRemoval: true },
      tags: { kind: 'm:n', entity: () => Tag, owner: true, inversedBy: 'orders', pivotTable: 'orders_tags' },
    },
  });
  const Invoice = new EntitySchema<Invoice>({
    name: 'Invoice',
    tableName: 'invoices',
    properties: { id, order: { kind: '1:1', entity: () => Order, nullable: true, owner: true, inversedBy: 'invoice' } },
  });
  const Line = new EntitySchema<Line>({
    name: 'Line',
    tableName: 'lines',
    properties: {
      id,
      price: optional('integer'),
      order: { kind: 'm:1', entity: () => Order, nullable: true, inversedBy: 'lines' },
    },
  });
  const Tag = new EntitySchema<Tag>({
    name: 'Tag',
    tableName: 'tags',
    properties: { id, orders: { kind: 'm:n', entity: () => Order, mappedBy: 'tags' } },
  });
  const Account = new EntitySchema<Account>({
    name: 'Account',
    tableName: 'bank_accounts',
    properties: { id, balance: optional('integer') },
  });
  const Bonus = new EntitySchema<Account>({
    name: version === '7' ? 'Account' : 'Bonus',
    tableName: 'bonus_accounts',
    properties: { id, balance: optional('integer') },
  });
  return { Address, Order, Invoice, Line, Tag, Account, Bonus };
}

/** Connects, and creates empty tables. */
export async function openOrders(version: Version, options: Omit<Options, 'entities' | 'entitiesTs'>) {
  const driver = await importDriver(version);
  const entities = defineEntities(driver, version);
  const orm = await driver.MikroORM.init({ ...options, entities: Object.values(entities) });
  await orm.em.execute(`DROP TABLE IF EXISTS ${TABLES.join()}; ${await orm.schema.getCreateSchemaSQL()}`);
  return { ...entities, driver, orm, em: orm.em };
}

export const getSorted = <T extends { id: number }>(collection: Collection<T>) =>
  collection.getItems().toSorted((a, b) => a.id - b.id);

export function toggle<T extends object>(collection: Collection<T>, item: T): void {
  if (collection.contains(item)) collection.remove(item);
  else collection.add(item);
}
