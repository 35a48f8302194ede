import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdtemp, rename, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';

/** Set by Jest's global setup. Outside Jest, each folder is prepared from scratch. */
const FOLDER = process.env['LOCKED_PREPARED_DATA'];

/**
 * Has `prepare` make a folder only once per run of the specs, and copies it from then on, owner included: the data that a database
 * server begins with, for example.
 *
 * @param program what makes it
 */
export async function preparedOnce(program: string, data: string, prepare: () => Promise<void>): Promise<void> {
  if (!FOLDER) {
    await prepare();
    return;
  }
  const kept = join(FOLDER, `${basename(program)}-${createHash('sha256').update(program).digest('hex').slice(0, 8)}`);
  if (existsSync(kept)) {
    await copy(kept, data);
    return;
  }
  await prepare();
  const unfinished = await mkdtemp(join(FOLDER, 'unfinished-'));
  await copy(data, join(unfinished, 'data'));
  // Another worker may have been quicker: one copy is as good as the other.
  await rename(join(unfinished, 'data'), kept).catch(() => undefined);
  await rm(unfinished, { recursive: true, force: true });
}

async function copy(from: string, to: string): Promise<void> {
  await promisify(execFile)('cp', ['-a', from, to]);
}
