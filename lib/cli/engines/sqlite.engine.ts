import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { detectEngine } from '../../backends/sql/sqlite/sqlite.dialect.js';
import { parseSqliteUrl } from '../../backends/sql/sqlite/sqlite.url.js';
import { quote } from '../../core/util/record-text.js';
import { validateTableName } from '../../sql-common/table-name.js';
import { createFinding } from '../doctor/finding.js';
import { CliError } from '../errors.js';
import { EXIT } from '../exit-codes.js';
import type { Engine } from './engine.js';
import { createSqlDdl } from './sql.engines.js';

const BUSY_TIMEOUT_MS = 2_000;

export const sqliteEngine: Engine = {
  flags: ['table'],
  locate: (url) => `sqlite:${getPath(url)}`,
  createDdl: (target, includesFences) => createSqlDdl('sqlite', target, includesFences),

  /** The backend creates a missing file and table when it opens, so a typo would look like a backend without locks. */
  async verify({ url, options }, access) {
    const problem = await findMissingStorage(getPath(url), validateTableName(options['table']));
    if (problem === undefined) return;
    if (access === 'lock') process.emitWarning(`${problem} It will be created. No application has used it yet.`);
    else throw new CliError(`${problem} Check the URL, --table and the working directory.`, EXIT.unavailable);
  },

  checkSettings() {
    const detail = 'Locks survive a crash of any process. The file must be on a local disk, which is not checked.';
    return Promise.resolve([createFinding('durability', 'ok', detail)]);
  },
};

function getPath(url: string): string {
  return resolve(parseSqliteUrl(url).file.trim());
}

async function findMissingStorage(path: string, table: string): Promise<string | undefined> {
  if (!existsSync(path)) return `The SQLite file ${quote(path)} does not exist.`;

  try {
    const handle = (await detectEngine())(path);

    try {
      handle.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}`);
      const rows = handle.prepare('SELECT 1 FROM sqlite_master WHERE name = ? COLLATE NOCASE').all(table);
      return rows.length > 0 ? undefined : `The table ${quote(table)} does not exist in ${quote(path)}.`;
    } finally {
      handle.close();
    }
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    if (code === 'NO_ENGINE') throw new CliError(message);
    throw new CliError(`The SQLite file ${quote(path)} could not be read: ${message}`, EXIT.unavailable);
  }
}
