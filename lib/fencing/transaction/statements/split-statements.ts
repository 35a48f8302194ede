// A driver can send several statements in one text, as in `SET LOCAL …; INSERT …`. Each counts as if it were sent alone.
// The body of a function or a trigger may have semicolons too, but its statements do not run now.

import type { SqlEngine } from '../../../sql-common/engine.js';
import { isMysql, removeLeadingComments, removeQuotedText, splitAtSemicolons } from './sql-text.js';

/** The first of these words says what a statement creates. A later one may be the name of a column. */
const OBJECT_TYPE = /\b(?:(?<routine>TRIGGER|PROCEDURE|FUNCTION|EVENT)|TABLE|VIEW)\b/i;
const CONTROL_FLOW = /\b(?:THEN|WHILE|LOOP)\b/i;

/** Returns the statements that run now, with their comments and quoted text. Omits definitions that have an unquoted body. */
export function splitStatements(sql: string, engine: SqlEngine): string[] {
  const pieces = splitAtSemicolons(sql, engine);
  if (pieces.length === 1) return pieces;

  const statements: string[] = [];
  let definitionIndex: number | undefined;

  for (const piece of pieces) {
    const code = removeLeadingComments(piece, engine);
    if (code === '') continue;

    if (opensBody(code, engine)) definitionIndex = statements.length;

    statements.push(piece);
    if (definitionIndex === undefined || !/^END\b/i.test(code)) continue;

    statements.length = definitionIndex;
    // Blocks nest only on MySQL and MariaDB, where the last END counts. Elsewhere, a further END is a COMMIT.
    if (!isMysql(engine)) definitionIndex = undefined;
  }

  return statements;
}

function opensBody(statement: string, engine: SqlEngine): boolean {
  if (!/^CREATE\b/i.test(statement)) return false;
  const code = removeQuotedText(statement, engine);
  if (/\bBEGIN\b/i.test(code)) return true;

  // On MySQL and MariaDB, a body may also be an IF, a CASE or a loop without BEGIN.
  const isRoutine = OBJECT_TYPE.exec(code)?.groups?.['routine'] !== undefined;
  return isMysql(engine) && isRoutine && CONTROL_FLOW.test(code);
}
