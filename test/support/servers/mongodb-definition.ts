import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, rename, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { locate } from './programs.js';
import type { ServerDefinition } from './server-definition.js';
import { printNote } from '../print-note.js';

const INSTALL_FOLDER = resolve('node_modules/.cache/mongodb');

export const MONGODB_DATABASE = 'locked';

export const INSTALL_MONGOD = 'install mongod or micromamba, or set LOCKED_MONGOD to the path of mongod';

/** Describes a `mongod` process. Test commands are enabled, so that specs can inject errors with fail points. */
export function createMongodbDefinition(extraArguments: readonly string[] = []): ServerDefinition {
  return {
    variable: 'LOCKED_MONGODB_URL',
    program: 'mongod',
    packages: [],
    containerPort: 27_017,
    ready: /Waiting for connections/,
    arguments: (port, folder) => [
      ...['--port', String(port), '--bind_ip', '127.0.0.1', '--nounixsocket', '--dbpath', folder],
      ...['--wiredTigerCacheSizeGB', '0.25', '--setParameter', 'diagnosticDataCollectionEnabled=false'],
      ...['--setParameter', 'enableTestCommands=1', ...extraArguments],
    ],
    url: (port) => `mongodb://127.0.0.1:${port}/${MONGODB_DATABASE}`,
  };
}

/**
 * Returns the path of `mongod`: from `LOCKED_MONGOD`, from the PATH, or from conda-forge, because Debian does not package
 * MongoDB. Returns `undefined` if none of these is available.
 */
export async function findMongod(env: NodeJS.ProcessEnv = process.env): Promise<string | undefined> {
  const known = env['LOCKED_MONGOD'] ?? locate('mongod', env);
  if (known) return known;
  const link = join(INSTALL_FOLDER, 'mongod');
  if (existsSync(link)) return link;
  const micromamba = locate('micromamba', env);
  if (!micromamba) return undefined;

  // Several Jest workers may install at the same time, so each uses its own folder, and publishes a link at the end.
  printNote('Installing MongoDB 8 with micromamba …');
  const prefix = join(INSTALL_FOLDER, randomUUID());
  await mkdir(INSTALL_FOLDER, { recursive: true });
  await promisify(execFile)(micromamba, ['create', '-y', '-q', '-p', prefix, '-c', 'conda-forge', 'mongodb=8']);
  await symlink(join(prefix, 'bin/mongod'), join(prefix, 'link'));
  await rename(join(prefix, 'link'), link);
  return link;
}
