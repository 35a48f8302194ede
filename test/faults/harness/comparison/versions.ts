import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RedisServer } from '../../../support/servers/redis-server.js';
import { LIBRARIES } from './libraries.js';

/** Returns the versions of Redis and ioredis, and of each installed library by its name. */
export async function readVersions(server: RedisServer): Promise<Record<string, string>> {
  const info = await server.administer((admin) => admin.info('server'));
  const versions: Record<string, string> = {
    Redis: /redis_version:(\S+)/.exec(info)![1]!,
    ioredis: readVersion('node_modules/ioredis'),
  };
  for (const { name, folder } of LIBRARIES) if (folder) versions[name] = readVersion(folder);
  return versions;
}

function readVersion(folder: string): string {
  const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { version: string };
  return version.replace(/^v/, '');
}
