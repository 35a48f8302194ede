import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { download } from './downloads.mjs';
import { INIT_STATEMENTS } from './mariadb-definition.js';
import type { ProgramDefinition } from './server-definition.js';
import { ServerProgram } from './server-program.js';
import { ADMIN, sqlUrl } from './sql-accounts.js';
import type { Server } from './start-server.js';

const run = promisify(execFile);

const commonArguments = (folder: string): string[] => [
  '--no-defaults',
  `--user=${userInfo().username}`,
  `--datadir=${join(folder, 'data')}`,
];

const MYSQL: ProgramDefinition = {
  program: 'mysqld',
  packages: [],
  ready: /ready for connections/,
  async prepare({ program, folder, write }) {
    if (existsSync(join(folder, 'data'))) return;
    await write('set-up.sql', INIT_STATEMENTS.join('\n'));
    await run(program, [...commonArguments(folder), '--initialize']);
  },
  arguments: (port, folder) => [
    ...commonArguments(folder),
    ...[`--init-file=${join(folder, 'set-up.sql')}`, `--socket=${join(folder, 'socket')}`],
    ...[`--port=${port}`, '--bind-address=127.0.0.1', '--mysqlx=0'],
  ],
};

/**
 * Starts a temporary MySQL 8 server. Debian has only MariaDB, so the program comes from conda-forge or `LOCKED_MYSQLD`.
 */
export async function startMysql(): Promise<Server> {
  const program = process.env['LOCKED_MYSQLD'] ?? join(await download('mysql'), 'bin/mysqld');
  const server = await ServerProgram.start(program, MYSQL);
  // Without TLS, the driver needs the server's public key to send the password.
  return { url: `${sqlUrl('mysql', ADMIN, server.port)}?allowPublicKeyRetrieval=true`, stop: () => server.stop() };
}
