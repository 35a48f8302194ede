import { existsSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';

const MEMORY = '/dev/shm';
/** For the databases of all specs that run at the same time. Containers may have 64 MB. */
const ROOM = 4 * 1024 ** 3;

/** A folder in memory, where systems have one: a disk that servers keep busy would stop whoever writes to it. */
export const IN_MEMORY = existsSync(MEMORY) ? MEMORY : tmpdir();

/** Where servers keep their data. Specs have it in memory, so that no server waits for a busy disk. Benches measure the disk, too. */
export const SERVER_DATA = process.env['JEST_WORKER_ID'] !== undefined && hasRoom() ? MEMORY : tmpdir();

function hasRoom(): boolean {
  if (!existsSync(MEMORY)) return false;
  const { bavail, bsize } = statfsSync(MEMORY);
  return bavail * bsize > ROOM;
}
