import type { Collection, EntitySchema, Ref, ScalarRef } from '@mikro-orm/core';
import type { Driver, Version } from '../../../../support/fencing/mikro-orm/versions.fixture.js';

interface Order {
  id: number;
  terms: ScalarRef<string>;
  invoice?: Invoice;
  lines: Collection<Line>;
  tags: Collection<Tag>;
}

interface Invoice {
  id: number;
  order?: Order;
}

interface Line {
  id: number;
  order: Ref<Order>;
}

interface Tag {
  id: number;
  orders: Collection<Order>;
}

/** Referenced tables come first. */
const ROWS = {
  orders: '(1), (2)',
  invoices: '(1, 1)',
  lines: '(1, 1), (2, 1)',
  tags: '(1), (2), (3)',
  links: '(DEFAULT, 1, 1), (DEFAULT, 1, 2)',
  pets: "(1, 'dog')",
};
export const TABLES = Object.keys(ROWS);
export const RESET = [
  ...TABLES.toReversed().map((table) => `DELETE FROM ${table}`),
  'ALTER SEQUENCE links_id_seq RESTART',
  ...Object.entries(ROWS).map(([table, rows]) => `INSERT INTO ${table} VALUES ${rows}`),
].join(';');
export const READ_ROWS = `SELECT ${TABLES.map((table) => `(SELECT json_agg(t ORDER BY id) FROM ${table} t) AS ${table}`).join()}`;

export type Entities = ReturnType<typeof defineEntities>;

export function defineEntities({ EntitySchema }: Driver, version: Version) {
  const id = { type: 'integer', primary: true, autoincrement: false };
  const Order: EntitySchema<Order> = new EntitySchema({
    name: 'Order',
    tableName: 'orders',
    properties: {
      id,
      terms: { type: 'string', nullable: true, lazy: true, ref: true },
      invoice: { kind: '1:1', entity: () => Invoice, mappedBy: 'order', orphanRemoval: true, nullable: true },
      lines: { kind: '1:m', entity: () => Line, mappedBy: 'order', orphanRemoval: true },
      tags: {
        kind: 'm:n',
        entity: () => Tag,
        owner: true,
        inversedBy: 'orders',
        fixedOrder: true,
        pivotTable: 'links',
      },
    },
  });
  const Invoice = new EntitySchema<Invoice>({
    name: 'Invoice',
    tableName: 'invoices',
    properties: { id, order: { kind: '1:1', entity: () => Order, owner: true, nullable: true } },
  });
  const Line = new EntitySchema<Line>({
    name: 'Line',
    tableName: 'lines',
    properties: { id, order: { kind: 'm:1', entity: () => Order, ref: true } },
  });
  const Tag = new EntitySchema<Tag>({
    name: 'Tag',
    tableName: 'tags',
    properties: { id, orders: { kind: 'm:n', entity: () => Order, mappedBy: 'tags' } },
  });
  class Pet {
    declare id: number;
  }
  class Dog extends Pet {}
  const pets = [
    new EntitySchema({
      class: Pet,
      tableName: 'pets',
      properties: { id },
      discriminatorColumn: 'type',
      discriminatorValue: 'pet',
    }),
    // Version 7 takes the base class in place of its name.
    new EntitySchema({ class: Dog, extends: (version === '6' ? 'Pet' : Pet) as never, discriminatorValue: 'dog' }),
  ];
  return { Order, Invoice, Line, Tag, Pet, Dog, schemas: [Order, Invoice, Line, Tag, ...pets] };
}
