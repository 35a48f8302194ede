import { existsSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';

const SHM = '/dev/shm';
/** Enough space for the databases of all concurrent specs. A container's /dev/shm may have only 64 MB. */
const REQUIRED_BYTES = 4 * 1024 ** 3;

/** A RAM-backed folder, if the system has one. Writes to a disk that test servers keep busy could block. */
export const IN_MEMORY = existsSync(SHM) ? SHM : tmpdir();

/**
 * The folder for server data. Specs use RAM, so that no server waits for a busy disk. Benchmarks include the disk on
 * purpose.
 */
export const SERVER_DATA = process.env['JEST_WORKER_ID'] !== undefined && hasEnoughSpace() ? SHM : tmpdir();

function hasEnoughSpace(): boolean {
  if (!existsSync(SHM)) return false;
  const { bavail, bsize } = statfsSync(SHM);
  return bavail * bsize > REQUIRED_BYTES;
}
