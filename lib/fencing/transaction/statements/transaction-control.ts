// Recognises the statements that a transaction's callback must not send. This guards against mistakes, and is not a
// parser: it reads only the first words of each statement, and does not look into stored procedures.

import type { SqlEngine } from '../../../sql-common/engine.js';
import { isMysql, removeQuotedText } from './sql-text.js';

const CONTROL =
  /^(?:COMMIT|ABORT|XA|START TRANSACTION|PREPARE TRANSACTION|ROLLBACK\b(?!(?: WORK| TRANSACTION)? TO\b))\b/i;
const IMPLICIT_COMMIT = new RegExp(
  '^(?:(?:ALTER|RENAME|TRUNCATE|GRANT|REVOKE|FLUSH|OPTIMIZE|REPAIR|LOCK)\\b|(?:CREATE|DROP)\\b(?!(?: OR REPLACE)? (?:TEMPORARY|PREPARE)\\b)' +
    '|(?:ANALYZE|CHECK)(?: LOCAL| NO_WRITE_TO_BINLOG)? TABLE|SET\\b.*(?:[ ,.]|@@)autocommit ?:?=[ (]*(?:1|ON|TRUE|DEFAULT)\\b)',
  'i',
);
/** MariaDB's prefix that changes settings for one statement. */
const STATEMENT_SETTINGS = /^(?:SET STATEMENT .*? FOR )+/i;
const NEEDS_SESSION = /^(?:SET|RESET|USE|DISCARD|SAVEPOINT|RELEASE|ROLLBACK|LOCK|LISTEN|DECLARE|PREPARE)\b/i;

/** Returns the SQL of a driver's first argument: a string, a query object, a cursor or a template. */
export function getSql(statement: unknown): string {
  if (Array.isArray(statement)) return statement.join('?');
  const { text, sql } = Object(statement) as { text?: unknown; sql?: unknown };
  return [statement, text, sql].find((value) => typeof value === 'string') ?? '';
}

/** Whether the SQL begins, commits or rolls back a transaction. Savepoints do not count. */
export function controlsTransaction(sql: string, engine: SqlEngine): boolean {
  const statements = listStatements(sql, engine);
  // BEGIN and END also enclose compound statements on MySQL, and the bodies of functions and triggers elsewhere.
  const hasBody = statements.some((statement) => /^CREATE\b.*\bBEGIN\b/i.test(statement));
  const blockWords = isMysql(engine) ? /^BEGIN(?: WORK)?$/i : hasBody ? /^BEGIN\b/i : /^(?:BEGIN|END)\b/i;
  return statements.some((statement) => CONTROL.test(statement) || blockWords.test(statement));
}

/** Whether MySQL or MariaDB commits the open transaction before it runs the SQL. */
export function commitsImplicitly(sql: string, engine: SqlEngine): boolean {
  return isMysql(engine) && listStatements(sql, engine).some((statement) => IMPLICIT_COMMIT.test(statement));
}

/** Whether the SQL controls the transaction or commits implicitly, without rolling back first. */
export function mayCommit(sql: string, engine: SqlEngine): boolean {
  const ends = (text: string): boolean => controlsTransaction(text, engine) || commitsImplicitly(text, engine);
  return !/^(?:ROLLBACK|ABORT)\b/i.test(listStatements(sql, engine).find(ends) ?? 'ROLLBACK');
}

/** Whether the SQL changes the state of its connection or transaction, and so cannot run on another connection. */
export function needsSession(sql: string, engine: SqlEngine): boolean {
  return controlsTransaction(sql, engine) || listStatements(sql, engine).some((text) => NEEDS_SESSION.test(text));
}

/** Whether the SQL is a single query or change of rows, which cannot end a transaction without failing. */
export function isLoneQuery(sql: string): boolean {
  return /^\s*(?:SELECT|INSERT|UPDATE|DELETE|WITH)\b/i.test(sql) && !sql.trimEnd().slice(0, -1).includes(';');
}

/** Splits SQL into statements, without their comments and quoted text, and with single spaces. Omits a lone query. */
export function listStatements(sql: string, engine: SqlEngine): string[] {
  // A bulk insert can have many megabytes.
  if (isLoneQuery(sql)) return [];
  const text = removeQuotedText(sql, engine).replaceAll(/\s+/g, ' ');
  return text.split(';').map((statement) => statement.trim().replace(STATEMENT_SETTINGS, ''));
}
