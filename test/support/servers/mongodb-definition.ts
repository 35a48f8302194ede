import { join } from 'node:path';
import { download, isDownloaded } from './downloads.mjs';
import { locate } from './programs.js';
import type { ServerDefinition } from './server-definition.js';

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
  if (!isDownloaded('mongodb') && !locate('micromamba', env)) return undefined;
  return join(await download('mongodb'), 'bin/mongod');
}
