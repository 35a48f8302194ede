// Recognises the statements that a transaction's callback must not send. This guards against mistakes, and is not a
// parser: it reads only the first words of each statement, and does not look into stored procedures.

import type { SqlEngine } from '../sql-common/engine.js';

const CONTROL = new RegExp(
  '^(?:(?:COMMIT|ABORT|XA|START TRANSACTION|PREPARE TRANSACTION)\\b|BEGIN\\b(?! NOT ATOMIC)|ROLLBACK\\b(?!(?: WORK| TRANSACTION)? TO\\b))',
  'i',
);
const IMPLICIT_COMMIT = new RegExp(
  '^(?:(?:ALTER|RENAME|TRUNCATE|GRANT|REVOKE|FLUSH|OPTIMIZE|REPAIR|LOCK)\\b|(?:CREATE|DROP)\\b(?!(?: OR REPLACE)? (?:TEMPORARY|PREPARE)\\b)' +
    '|(?:ANALYZE|CHECK)(?: LOCAL| NO_WRITE_TO_BINLOG)? TABLE|SET\\b.*\\bautocommit ?:?= ?(?:1|ON|TRUE|DEFAULT)\\b)',
  'i',
);
const NEEDS_SESSION = /^(?:SET|RESET|USE|DISCARD|SAVEPOINT|RELEASE|ROLLBACK|LOCK|LISTEN|DECLARE|PREPARE)\b/i;

/** Whether the SQL begins, commits or rolls back a transaction. Savepoints do not count. */
export function controlsTransaction(sql: string, engine: SqlEngine): boolean {
  let openBlocks = 0;
  return listStatements(sql, engine).some((statement) => {
    // END means COMMIT, unless it closes the body of a function or a trigger. MySQL has only the second meaning.
    if (/^END\b/i.test(statement)) return !isMysql(engine) && openBlocks-- <= 0;
    const isInBlock = openBlocks > 0;
    if (/^(?:BEGIN NOT ATOMIC\b|CREATE\b.*\bBEGIN\b)/i.test(statement)) openBlocks++;
    return CONTROL.test(statement) && !(isInBlock && /^BEGIN\b/i.test(statement));
  });
}

/** Whether MySQL or MariaDB commits the open transaction before it runs the SQL. */
export function commitsImplicitly(sql: string, engine: SqlEngine): boolean {
  return isMysql(engine) && listStatements(sql, engine).some((statement) => IMPLICIT_COMMIT.test(statement));
}

/** Whether the SQL changes the state of its connection or transaction, and so cannot run on another connection. */
export function needsSession(sql: string, engine: SqlEngine): boolean {
  return controlsTransaction(sql, engine) || listStatements(sql, engine).some((text) => NEEDS_SESSION.test(text));
}

function isMysql(engine: SqlEngine): boolean {
  return engine === 'mysql' || engine === 'mariadb';
}

/** Splits SQL into statements, without their comments and quoted text, and with single spaces. */
function listStatements(sql: string, engine: SqlEngine): string[] {
  const opening = isMysql(engine)
    ? /['"`#]|--(?=\s|$)|\/\*/g
    : /['"`]|--|\/\*|(?<![\p{L}\w$])(?:[eE]'|\$(?:[\p{L}_][\p{L}\w]*)?\$)/gu;
  const code: string[] = [];
  let position = 0;
  for (let match = opening.exec(sql); match; match = opening.exec(sql)) {
    code.push(sql.slice(position, match.index));
    position = opening.lastIndex = findClosing(sql, opening.lastIndex, match[0], engine);
  }
  const text = [...code, sql.slice(position)].join(' ').replaceAll(/\s+/g, ' ');
  return text.split(';').map((statement) => statement.trim());
}

/** Returns the position after the end of a comment or of quoted text. A doubled quote reads as two adjacent texts. */
function findClosing(sql: string, start: number, opening: string, engine: SqlEngine): number {
  const isEscapeString = /^e'$/i.test(opening);
  const closing = isEscapeString ? "'" : ({ '--': '\n', '#': '\n', '/*': '*/' }[opening] ?? opening);
  const hasEscapes = isEscapeString || (isMysql(engine) && (opening === "'" || opening === '"'));
  const nests = opening === '/*' && engine === 'postgres';
  for (let i = start, depth = 1; i < sql.length; i++) {
    if ((hasEscapes && sql[i] === '\\') || (isEscapeString && sql.startsWith("''", i))) i++;
    else if (nests && sql.startsWith(opening, i)) [depth, i] = [depth + 1, i + 1];
    else if (sql.startsWith(closing, i)) {
      if (--depth === 0) return i + closing.length;
      i++;
    }
  }
  return sql.length;
}
