/*
 * Most database clients keep no transaction in the async context, so an application passes the transaction's object to the
 * code that needs it. This file recognizes such objects by their shape, without importing a client. publisher.ts looks
 * for them in the arguments of `emitAsync()`, to tell whether the event's publisher has a transaction open.
 *
 * Thousands of events can be searched at the same moment, and they may share thousands of rows. So the search is bounded,
 * and it is breadth-first, because a transaction is usually beside the data, not inside it.
 */

import { ignoreErrors } from '../../core/util/ignore-errors.js';
import { hasMethods } from '../transaction/client/transaction-client.js';
import { getTransaction } from './prisma/prisma.internals.js';

/** Reaches the manager in `[{ context: { manager } }]`. */
const MAX_DEPTH = 2;
/** How many objects one search examines. */
const MAX_OBJECTS = 128;
/** Only the first items of an array are examined. */
const MAX_ITEMS = 16;
/** An object with more fields is taken to be a table of data, and its fields are not examined. */
const MAX_FIELDS = 256;

/** The objects that exceed {@link MAX_FIELDS}. Even counting their fields is too slow to repeat for each event. */
const tables = new WeakSet<object>();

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
  const queue = values.filter(isCandidate).map((value) => ({ value, depth: 0 }));

  for (const { value, depth } of queue.values().take(MAX_OBJECTS)) {
    if (isTransaction(value)) return true;
    if (depth === MAX_DEPTH || queue.length >= MAX_OBJECTS) continue;

    const fields = ignoreErrors(() => listFields(value)) ?? [];
    for (const field of fields.filter(isCandidate)) queue.push({ value: field, depth: depth + 1 });
  }

  return false;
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
  if (tables.has(value)) return [];

  const names = Object.getOwnPropertyNames(value);
  if (names.length <= MAX_FIELDS) return names;
  tables.add(value);
  return [];
}
