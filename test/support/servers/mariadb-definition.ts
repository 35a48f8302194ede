import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { PROGRAMS } from './debian-programs.mjs';
import { prepareOnce } from './prepared-data.js';
import type { PrepareContext, ServerDefinition } from './server-definition.js';
import { ADMIN, DATABASE, sqlUrl } from './sql-accounts.js';

export const MARIADB: ServerDefinition = {
  variable: 'LOCKED_MARIADB_URL',
  ...PROGRAMS.mariadb,
  refusesRoot: true,
  containerPort: 3306,
  ready: /ready for connections/,
  prepare,
  arguments: (port, folder) => [
    ...[
      '--no-defaults',
      `--datadir=${join(folder, 'data')}`,
      `--tmpdir=${folder}`,
      `--init-file=${getInitFilePath(folder)}`,
    ],
    SMALL_LOG,
    ...[`--port=${port}`, '--bind-address=127.0.0.1', `--socket=${join(folder, 'socket')}`, '--skip-name-resolve'],
  ],
  url: (port) => sqlUrl('mariadb', ADMIN, port),
};

/** The data folder is copied for each server, and a redo log of the default size would be most of it. */
const SMALL_LOG = '--innodb-log-file-size=8M';

/** Statements that run at every start, before the server accepts connections. */
export const INIT_STATEMENTS = [
  `CREATE DATABASE IF NOT EXISTS ${DATABASE};`,
  `CREATE USER IF NOT EXISTS ${ADMIN.username} IDENTIFIED BY '${ADMIN.password}';`,
  `GRANT ALL ON *.* TO ${ADMIN.username} WITH GRANT OPTION;`,
];

const INIT_FILE = 'set-up.sql';

function getInitFilePath(folder: string): string {
  return join(folder, INIT_FILE);
}

async function prepare({ program, folder, write, run }: PrepareContext): Promise<void> {
  const data = join(folder, 'data');
  if (existsSync(data)) return;
  await write(INIT_FILE, `${INIT_STATEMENTS.join('\n')}\n`);
  await prepareOnce(program, data, () =>
    run('mariadb-install-db', [
      ...['--no-defaults', `--datadir=${data}`, SMALL_LOG, '--skip-test-db'],
      // Without socket authentication, root could connect from this machine without a password.
      '--auth-root-authentication-method=socket',
    ]),
  );
}
