import { SLICE } from '../table/lock-row.js';

/** What differs from engine to engine. */
export interface MarkDialect {
  /** The database's clock, in ms since the epoch. */
  readonly now: string;
  readonly types: { readonly name: string; readonly text: string };
  /** What stands behind the columns of the table. */
  readonly storage: string;
  /** The placeholder of the value at this place, counted from 1. */
  readonly value: (place: number) => string;
  /** The same for a whole number. */
  readonly whole: (place: number) => string;
  /** What an INSERT does where the key has a row: it puts its own values there if that one has ended. */
  readonly orReplaceEnded: (table: string) => string;
}

/** @param table quoted already */
export function ddlOfMarks(table: string, { types, storage }: MarkDialect): string {
  return `CREATE TABLE IF NOT EXISTS ${table} (
  name ${types.name} NOT NULL PRIMARY KEY,
  mark ${types.text} NOT NULL,
  ends_at bigint NOT NULL
)${storage}`;
}

/**
 * SQL of the table of marks, one text for every engine. Values are bound in the order of their places. Whether a mark was put is
 * seen by reading it again: engines and drivers count changed rows in different ways.
 *
 * @param table quoted already
 */
export function markStatements(table: string, { now, value, whole, orReplaceEnded }: MarkDialect) {
  return {
    /** (name): the time; the mark, if there is one. */
    read: `SELECT ${now}, (SELECT mark FROM ${table} WHERE name = ${value(1)} AND ends_at > ${now})`,

    /** (name, mark, keepMs): where none stands. */
    create: `INSERT INTO ${table} (name, mark, ends_at) VALUES (${value(1)}, ${value(2)}, ${now} + ${whole(3)})
${orReplaceEnded(table)}`,

    /** (mark, keepMs, name, expected) */
    replace: `UPDATE ${table} SET mark = ${value(1)}, ends_at = ${now} + ${whole(2)}
WHERE name = ${value(3)} AND mark = ${value(4)} AND ends_at > ${now}`,

    /** (after): the last key of the slice, if there are more behind it. */
    slice: `SELECT name FROM ${table} WHERE name > ${value(1)} ORDER BY name LIMIT 1 OFFSET ${String(SLICE - 1)}`,

    /** (after, to) */
    purge: `DELETE FROM ${table} WHERE name > ${value(1)} AND name <= ${value(2)} AND ends_at <= ${now}`,

    /** (after) */
    purgeRest: `DELETE FROM ${table} WHERE name > ${value(1)} AND ends_at <= ${now}`,
  };
}

export type MarkStatement = keyof ReturnType<typeof markStatements>;
