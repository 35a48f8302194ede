/*
 * Builds the error messages for a missing table. The SQL backends have two: the lock table, and the marks table, which
 * stores small records such as those of jobs, claims and heartbeats.
 */

import { DEFAULT_TABLE } from './table-name.js';

/** Ends the name of the marks table. */
export const MARK_TABLE_SUFFIX = '_marks';

const TABLES = {
  lock: {
    purpose: 'Every lock needs it.',
    sources: 'the TypeORM migration CreateLocks1767225600000, the entity lockEntity() or the SQL from lockTableDdl()',
  },
  marks: {
    purpose:
      'It is needed by `once`, by claims, by inspection and revoking, by the store for @nestjs/locks, and by shared locks on MySQL and MariaDB.',
    sources:
      'the TypeORM migration CreateMarks1767225600002, the entity markEntity(), or the SQL from markTableDdl() or `npx nestjs-locked schema --url <backend URL>`',
  },
};

/** PostgreSQL: relation "schema.table" does not exist */
const POSTGRES_NAME = /["«»]\s?([\w.-]+)\s?["«»]/;

const SCHEMA_ADVICE =
  " If it already exists in another schema, such as TypeORM's `schema`, set the backend's `schema` option instead, or add `?schema=` to its URL.";

/**
 * Where the engines name the table in their error. Servers translate the text, so the first two only rely on the
 * quotes.
 */
const NAME_PATTERNS = [
  POSTGRES_NAME,
  // MySQL: Table 'database.table' doesn't exist
  /\.(\w+)'/,
  // SQLite: no such table: table
  /no such table: (?:main\.)?(\w+)/,
];

function findTableName(driverMessage: unknown): string | undefined {
  return NAME_PATTERNS.map((pattern) => pattern.exec(String(driverMessage))?.[1]).find(Boolean);
}

/** Builds the error message for a table that existed when the backend first used it. */
export function describeDroppedTable(driverMessage: unknown): string {
  const name = findTableName(driverMessage);
  return (
    `${name === undefined ? 'A table of the lock backend' : `The table \`${name}\``} does not exist any more. ` +
    "It was dropped after the startup, for example by TypeORM's `dropSchema` or `synchronize(true)`. " +
    '`createTable` does not create it again, because other processes may still hold leases from it. ' +
    'Add lockEntity() and markEntity() to `entities`, or reset the database before the application starts.'
  );
}

interface MissingTable {
  /** Default: the marks table if the name ends with its suffix, otherwise the lock table. */
  readonly table?: keyof typeof TABLES;
  /** Whether the backend has the option `createTable`. */
  readonly hasCreateOption: boolean;
}

/**
 * Builds the error message for a missing lock or marks table: its name, what needs it, and how to create it.
 *
 * @param driverMessage the driver's error message, which contains the name that the database looked for
 */
export function describeMissingTable(driverMessage: unknown, { table, hasCreateOption }: MissingTable): string {
  const name = findTableName(driverMessage);
  const kind = table ?? (name?.endsWith(MARK_TABLE_SUFFIX) === true ? 'marks' : 'lock');
  const { purpose, sources } = TABLES[kind];
  const subject = name === undefined ? `The ${kind} table` : `The ${kind} table \`${name}\``;
  // The option creates a missing marks table only when the application uses it, which does not help the CLI.
  const fix =
    hasCreateOption && kind === 'lock'
      ? `Set \`createTable: true\`, or create it with ${sources}.`
      : `Create it with ${sources}.`;
  const defaultName = kind === 'marks' ? DEFAULT_TABLE + MARK_TABLE_SUFFIX : DEFAULT_TABLE;
  const isCustom = name !== undefined && name.split('.').at(-1) !== defaultName;
  const note = isCustom
    ? ' Set your `table` option in a subclass of the migration, or pass it to the function, or to the CLI as --table.'
    : '';
  const lacksSchema = POSTGRES_NAME.test(String(driverMessage)) && name?.includes('.') === false;
  return `${subject} does not exist. ${purpose} ${fix}${note}${lacksSchema ? SCHEMA_ADVICE : ''}`;
}
