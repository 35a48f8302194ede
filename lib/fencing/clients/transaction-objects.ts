/*
 * Most database clients keep no transaction in the async context, so an application passes the transaction's object to the
 * code that needs it. This file recognizes such objects by their shape, without importing a client. publisher.ts looks
 * for them in the arguments of `emitAsync()`, to tell whether the event's publisher has a transaction open.
 *
 * Thousands of events can be searched at the same moment, and they may share thousands of rows. So the result for each object is
 * reused for a second, and a search takes time only for the objects that its event does not share.
 */

import { systemClock } from '../../core/time/clock.js';
import { ignoreErrors } from '../../core/util/ignore-errors.js';
import { hasMethods } from '../transaction/client/transaction-client.js';
import { getTransaction } from './prisma/prisma.internals.js';

/** Reaches the manager in `[{ context: { manager } }]`. */
const MAX_DEPTH = 2;
/** The further items of an array are taken to be like its first ones. */
const MAX_ITEMS = 16;
/** A transaction can begin or end, so a result is not kept for longer. */
const REUSE_MS = 1_000;

interface Result {
  readonly hasTransaction: boolean;
  readonly until: number;
}

/** The results of searches in the fields of objects, by the remaining depth of the search. */
const resultsByDepth = new Map<number, WeakMap<object, Result>>();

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
export function carriesTransaction(values: readonly unknown[], depth = MAX_DEPTH): boolean {
  return values.filter(isCandidate).some((value) => isTransaction(value) || (depth > 0 && hasInFields(value, depth)));
}

function hasInFields(value: object, depth: number): boolean {
  const results = resultsByDepth.getOrInsertComputed(depth, () => new WeakMap());
  const known = results.get(value);
  if (known && systemClock.mono() < known.until) return known.hasTransaction;

  const hasTransaction = carriesTransaction(ignoreErrors(() => listFields(value)) ?? [], depth - 1);
  results.set(value, { hasTransaction, until: systemClock.mono() + REUSE_MS });
  return hasTransaction;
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
  const names: PropertyKey[] = Array.isArray(value)
    ? value.keys().take(MAX_ITEMS).toArray()
    : Object.getOwnPropertyNames(value);
  return names.map((name): unknown => Object.getOwnPropertyDescriptor(value, name)?.value);
}
