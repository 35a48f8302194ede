import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { PROGRAMS } from './debian-programs.mjs';
import { prepareOnce } from './prepared-data.js';
import type { PrepareContext, ServerDefinition } from './server-definition.js';
import { ADMIN, DATABASE, sqlUrl } from './sql-accounts.js';

export const POSTGRES: ServerDefinition = {
  variable: 'LOCKED_POSTGRES_URL',
  ...PROGRAMS.postgres,
  refusesRoot: true,
  containerPort: 5432,
  ready: /database system is ready to accept (read-only )?connections/,
  prepare,
  arguments: (port, folder) => [
    ...['-D', dataFolder(folder), '-p', String(port)],
    ...['-c', 'listen_addresses=127.0.0.1', '-c', 'unix_socket_directories='],
    // Keeps shared memory out of /dev/shm, where it would remain after a kill.
    ...['-c', 'dynamic_shared_memory_type=mmap'],
  ],
  started: markSharedMemoryForRemoval,
  url: (port) => sqlUrl('postgres', ADMIN, port),
};

/** A subfolder of the server's folder, because initdb requires an empty directory. */
export function dataFolder(folder: string): string {
  return join(folder, 'data');
}

async function prepare({ program, folder, write, run }: PrepareContext): Promise<void> {
  const data = dataFolder(folder);
  if (existsSync(data)) return;
  await prepareOnce(program, data, async () => {
    const password = await write('password', ADMIN.password);
    await run(join(dirname(program), 'initdb'), [
      ...['-D', data, '--no-sync', '--encoding=UTF8', '--locale=C'],
      ...[`--username=${ADMIN.username}`, `--pwfile=${password}`, '--auth=scram-sha-256'],
    ]);
    await run(program, ['--single', '-D', data, 'postgres'], `CREATE DATABASE ${DATABASE}\n`);
  });
}

/**
 * Marks PostgreSQL's System V shared memory segment, which flags the data folder as in use, for removal when its last
 * process exits. Otherwise the segment would remain after a kill, and the system allows only a few thousand of them.
 */
async function markSharedMemoryForRemoval(folder: string): Promise<void> {
  const pidFile = await readFile(join(dataFolder(folder), 'postmaster.pid'), 'utf8');
  const id = /^ *\d+ +(\d+) *$/m.exec(pidFile)?.[1];
  if (id) await promisify(execFile)('ipcrm', ['-m', id]);
}
