import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdtemp, rename, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';

/** Set by Jest's global setup. Outside Jest, each folder is prepared from scratch. */
const FOLDER = process.env['LOCKED_PREPARED_DATA'];

/**
 * Creates the folder `data` with `prepare` only once per test run, and afterwards copies it, preserving file ownership.
 * Used for the initial data of a database server, for example.
 *
 * @param program the program that creates the folder. It serves as the cache key.
 */
export async function prepareOnce(program: string, data: string, prepare: () => Promise<void>): Promise<void> {
  if (!FOLDER) {
    await prepare();
    return;
  }
  const cached = join(FOLDER, `${basename(program)}-${createHash('sha256').update(program).digest('hex').slice(0, 8)}`);
  if (existsSync(cached)) {
    await copy(cached, data);
    return;
  }
  await prepare();
  const unfinished = await mkdtemp(join(FOLDER, 'unfinished-'));
  await copy(data, join(unfinished, 'data'));
  // Another worker may have stored its copy first. Either copy will do.
  await rename(join(unfinished, 'data'), cached).catch(() => undefined);
  await rm(unfinished, { recursive: true, force: true });
}

async function copy(from: string, to: string): Promise<void> {
  await promisify(execFile)('cp', ['-a', from, to]);
}
