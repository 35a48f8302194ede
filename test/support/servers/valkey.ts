import { join } from 'node:path';
import { download } from './downloads.mjs';
import type { RedisProgram } from './redis-server.js';

/** Returns Valkey 9 from conda-forge, which can replace Redis as a server and as a Sentinel. */
export async function downloadValkey(): Promise<RedisProgram> {
  return { program: 'valkey-server', packages: [], folders: [join(await download('valkey'), 'bin')] };
}
