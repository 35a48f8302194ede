import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { INIT_STATEMENTS } from './mariadb-definition.js';
import { locate } from './programs.js';
import type { ProgramDefinition } from './server-definition.js';
import { ServerProgram } from './server-program.js';
import { ADMIN, sqlUrl } from './sql-accounts.js';
import type { Server } from './start-server.js';
import { printNote } from '../print-note.js';

const run = promisify(execFile);
const INSTALL_FOLDER = resolve('node_modules/.cache/mysql');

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
  const server = await ServerProgram.start(process.env['LOCKED_MYSQLD'] ?? (await ensureInstalled()), MYSQL);
  // Without TLS, the driver needs the server's public key to send the password.
  return { url: `${sqlUrl('mysql', ADMIN, server.port)}?allowPublicKeyRetrieval=true`, stop: () => server.stop() };
}

async function ensureInstalled(): Promise<string> {
  const program = join(INSTALL_FOLDER, 'bin/mysqld');
  if (existsSync(program)) return program;
  const micromamba = locate('micromamba', process.env);
  if (!micromamba)
    throw new Error('This test needs MySQL 8: install micromamba, or set LOCKED_MYSQLD to the path of mysqld.');
  printNote('Installing MySQL 8 with micromamba …');
  await run(micromamba, ['create', '-y', '-q', '-p', INSTALL_FOLDER, '-c', 'conda-forge', 'mysql-server=8']);
  return program;
}
