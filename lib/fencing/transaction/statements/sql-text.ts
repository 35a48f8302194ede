// Tells the code of a statement from its comments and its quoted text, so that a pattern neither misses keywords that a
// comment separates, nor finds them inside one. A statement can have many megabytes, so each function reads it at most once.

import type { SqlEngine } from '../../../sql-common/engine.js';

export const HEAD_LENGTH = 1_000;

const COMMENT_DELIMITER = /\/\*|\*\/|--|#/;
const LEADING_DELIMITER = /^(?:\/\*|\*\/|--|#)/;
/** Quoted text that matters to the search for an implicit commit. */
const QUOTED_KEYWORD = /^['"`](autocommit|ON|TRUE)['"`]$/i;

/** A comment or a quoted text. */
interface Span {
  readonly start: number;
  readonly end: number;
  readonly isComment: boolean;
}

export function isMysql(engine: SqlEngine): boolean {
  return engine === 'mysql' || engine === 'mariadb';
}

/** Returns the SQL from its first word on. */
export function removeLeadingComments(sql: string, engine: SqlEngine): string {
  let rest = sql.trimStart();
  if (!LEADING_DELIMITER.test(rest)) return rest;

  for (const { start, end } of findSpans(sql, engine)) {
    // In this dialect, the delimiter is an operator.
    if (start !== sql.length - rest.length) break;
    rest = sql.slice(end).trimStart();
    if (!LEADING_DELIMITER.test(rest)) break;
  }

  return rest;
}

/** Replaces each comment with a space. */
export function removeComments(sql: string, engine: SqlEngine): string {
  if (!COMMENT_DELIMITER.test(sql)) return sql;
  return replaceSpans(sql, engine, (quoted) => quoted);
}

/** Returns the first words of the SQL without their comments. Megabytes of values may follow them. */
export function readHead(sql: string, engine: SqlEngine): string {
  const rest = removeLeadingComments(sql, engine);

  for (let length = 2 * HEAD_LENGTH; ; length *= 2) {
    const code = removeComments(rest.slice(0, length), engine);
    // The last character can be half of a comment's delimiter, so it must lie beyond the head.
    if (code.length > HEAD_LENGTH || length >= rest.length) return code.slice(0, HEAD_LENGTH);
  }
}

/** Replaces each comment and each quoted text with a space. */
export function removeQuotedText(sql: string, engine: SqlEngine): string {
  return replaceSpans(sql, engine, (quoted) => `${QUOTED_KEYWORD.exec(quoted)?.[1] ?? ''} `);
}

/** Splits the SQL at each semicolon that is in neither a comment nor quoted text. */
export function splitAtSemicolons(sql: string, engine: SqlEngine): string[] {
  let semicolon = sql.indexOf(';');
  if (semicolon === -1) return [sql];
  // A final semicolon, as after a bulk insert, needs no scan.
  if (semicolon === sql.trimEnd().length - 1) return [sql];

  const pieces: string[] = [];
  let position = 0;

  const splitBefore = (limit: number): void => {
    while (semicolon !== -1 && semicolon < limit) {
      pieces.push(sql.slice(position, semicolon));
      position = semicolon + 1;
      semicolon = sql.indexOf(';', position);
    }
  };

  for (const { start, end } of findSpans(sql, engine)) {
    splitBefore(start);
    if (semicolon === -1) break;
    if (semicolon < end) semicolon = sql.indexOf(';', end);
  }

  splitBefore(sql.length);
  pieces.push(sql.slice(position));
  return pieces;
}

function replaceSpans(sql: string, engine: SqlEngine, replaceQuoted: (quoted: string) => string): string {
  const code: string[] = [];
  let position = 0;

  for (const { start, end, isComment } of findSpans(sql, engine)) {
    code.push(sql.slice(position, start), isComment ? ' ' : replaceQuoted(sql.slice(start, end)));
    position = end;
  }

  return code.join('') + sql.slice(position);
}

function* findSpans(sql: string, engine: SqlEngine): Generator<Span> {
  const opening = isMysql(engine)
    ? /['"`#]|--(?=\s|$)|\/\*(?:M?!\d*)?|\*\/(?!\*)/g
    : /['"`]|--|\/\*|(?<![\p{L}\w$])(?:[eE]'|\$(?:[\p{L}_][\p{L}\w]*)?\$)/gu;

  for (let match = opening.exec(sql); match; match = opening.exec(sql)) {
    // MySQL and MariaDB run the text of a comment that starts with an exclamation mark, so only its delimiters are omitted.
    const isDelimiter = match[0].includes('!') || match[0] === '*/';
    if (!isDelimiter) opening.lastIndex = findClosing(sql, opening.lastIndex, match[0], engine);
    yield { start: match.index, end: opening.lastIndex, isComment: COMMENT_DELIMITER.test(match[0]) };
  }
}

/** Returns the position after the end of a comment or of quoted text. A doubled quote reads as two adjacent texts. */
function findClosing(sql: string, start: number, opening: string, engine: SqlEngine): number {
  // A text can have a million strings, and few of them have a backslash before their next quote.
  const quote = opening === "'" ? sql.indexOf("'", start) : -1;
  if (quote !== -1 && sql[quote - 1] !== '\\') return quote + 1;

  const isEscapeString = /^e'$/i.test(opening);
  const closing = isEscapeString ? "'" : ({ '--': '\n', '#': '\n', '/*': '*/' }[opening] ?? opening);
  const hasEscapes = isEscapeString || (isMysql(engine) && (opening === "'" || opening === '"'));
  const nests = opening === '/*' && engine === 'postgres';

  for (let i = start, depth = 1; i < sql.length; i++) {
    if ((hasEscapes && sql[i] === '\\') || (isEscapeString && sql.startsWith("''", i))) i++;
    else if (opening === '--' && engine === 'postgres' && sql[i] === '\r') return i;
    else if (nests && sql.startsWith(opening, i)) [depth, i] = [depth + 1, i + 1];
    else if (sql.startsWith(closing, i)) {
      if (--depth === 0) return i + closing.length;
      i++;
    }
  }

  return sql.length;
}
