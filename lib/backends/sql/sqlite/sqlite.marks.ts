import { quoted } from '../../../sql-common/engine.js';
import { markTableName } from '../marks/mark-table.name.js';
import { type MarkStatement, markStatements, ddlOfMarks } from '../marks/mark.statements.js';
import { MarkTable } from '../marks/mark.table.js';
import type { SqliteHandle, SqliteStatement } from './engines/sqlite.handle.js';
import { sqliteMarks } from './sqlite.statements.js';

const READS: ReadonlySet<MarkStatement> = new Set(['read', 'slice']);

/** The table of marks in an open file. */
export function sqliteMarkTable(
  handle: SqliteHandle,
  settings: { readonly table: string; readonly synchronous: 'normal' | 'full' },
): MarkTable {
  const table = quoted('sqlite', markTableName(settings.table));
  const statements = markStatements(table, sqliteMarks);
  // Not before there is a table.
  const prepared = new Map<MarkStatement, SqliteStatement>();
  return new MarkTable({
    prepare: () => handle.exec(ddlOfMarks(table, sqliteMarks)),
    isMissing: () => false,
    run: (statement, values) => {
      const known = prepared.get(statement) ?? handle.prepare(statements[statement]);
      prepared.set(statement, known);
      if (READS.has(statement)) return known.all(...values);
      // A lock that is forgotten in a power cut has ended anyway. What was done must not be forgotten.
      handle.exec('PRAGMA synchronous = full');
      try {
        known.run(...values);
      } finally {
        handle.exec(`PRAGMA synchronous = ${settings.synchronous}`);
      }
      return [];
    },
  });
}
