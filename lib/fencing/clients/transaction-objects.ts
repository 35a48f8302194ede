/*
 * Most database clients keep no transaction in the async context, so an application passes the transaction's object to the
 * code that needs it. This file recognizes such objects by their shape, without importing a client. publisher.ts looks
 * for them in the arguments of `emitAsync()`, to tell whether the event's publisher has a transaction open.
 *
 * Thousands of events can be searched at the same moment, and they may share thousands of rows. So the search is bounded,
 * and it examines small objects and last fields first, because a transaction is usually beside the data, not inside it.
 */

import { ignoreErrors } from '../../core/util/ignore-errors.js';
import { hasMethods } from '../transaction/client/transaction-client.js';
import { getTransaction } from './prisma/prisma.internals.js';

/** Reaches the manager in `[{ context: { manager } }]`. */
const MAX_DEPTH = 2;
/** How many objects one search examines at each depth. */
const MAX_OBJECTS = 128;
/** Only this many items are examined: the first of an array, and the last of a table. */
const MAX_ITEMS = 16;
/** An object with more fields is taken to be a table of data. */
const MAX_FIELDS = 256;

/** The last fields of each table. Even counting its fields is too slow to repeat for each event. */
const tables = new WeakMap<object, string[]>();

/** The members through which the clients report an open transaction. */
interface Candidate {
  readonly isTransactionActive?: unknown;
  readonly queryRunner?: Candidate;
  readonly isTransaction?: unknown;
  readonly finished?: unknown;
  isCompleted?(): unknown;
  isInTransaction?(): unknown;
  inTransaction?(): unknown;
  getTransactionStatus?(): unknown;
}

/** An object that cannot report its state counts as open. */
const IS_TRANSACTION: Readonly<Record<string, (value: Candidate) => boolean>> = {
  TypeORM: (value) => (value.queryRunner ?? value).isTransactionActive === true,
  Prisma: (value) => getTransaction(value) !== undefined,
  'Prisma 8': (value) => 'invalidated' in value && hasMethods(value, 'execute') && !value.invalidated,
  'Knex and Kysely': (value) => value.isTransaction === true && value.isCompleted?.() !== true,
  MikroORM: (value) => hasMethods(value, 'transactional') && value.isInTransaction?.() === true,
  MongoDB: (value) => hasMethods(value, 'endSession') && value.inTransaction?.() === true,
  Sequelize: (value) => hasMethods(value, 'rollback', 'afterCommit') && value.finished === undefined,
  Drizzle: (value) => hasMethods(value, 'rollback', 'select', 'insert'),
  'postgres.js': (value) => hasMethods(value, 'savepoint', 'unsafe'),
  pg: (value) => hasMethods(value, 'query', 'escapeLiteral') && value.getTransactionStatus?.() !== 'I',
  'mysql2 and mariadb': (value) => hasMethods(value, 'beginTransaction', 'query', 'release'),
};

/** Whether one of the values, or a field in them, is the object of an open transaction. */
export function carriesTransaction(values: readonly unknown[]): boolean {
  let objects = values.filter(isCandidate).slice(0, MAX_OBJECTS);

  for (let depth = 0; depth < MAX_DEPTH; depth++) {
    if (objects.some(isTransaction)) return true;

    const fieldLists = objects.map((value) => ignoreErrors(() => listFields(value).filter(isCandidate)) ?? []);
    const smallestFirst = fieldLists.sort((a, b) => a.length - b.length).values();
    objects = smallestFirst
      .flatMap((fields) => fields.reverse())
      .take(MAX_OBJECTS)
      .toArray();
  }

  return objects.some(isTransaction);
}

function isCandidate(value: unknown): value is object {
  // The transaction of Knex is a function.
  return Object(value) === value && !ArrayBuffer.isView(value);
}

/** Some objects, such as the proxies of nestjs-cls, throw when they are probed. */
function isTransaction(value: Candidate): boolean {
  return Object.values(IS_TRANSACTION).some((test) => ignoreErrors(() => test(value)));
}

/** Calls no getter, which could load a lazy relation. */
function listFields(value: object): unknown[] {
  return listFieldNames(value).map((name): unknown => Object.getOwnPropertyDescriptor(value, name)?.value);
}

function listFieldNames(value: object): PropertyKey[] {
  if (Array.isArray(value)) return value.keys().take(MAX_ITEMS).toArray();
  const known = tables.get(value);
  if (known) return known;

  const names = Object.getOwnPropertyNames(value);
  if (names.length <= MAX_FIELDS) return names;
  const last = names.slice(-MAX_ITEMS);
  tables.set(value, last);
  return last;
}
