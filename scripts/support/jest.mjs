import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from './run.mjs';

/**
 * ES modules need the first flag in Jest itself and in its workers. With the last one, they collect their garbage less often. Not in
 * NODE_OPTIONS: processes that specs start would have them, too, and start more slowly.
 */
const FLAGS = ['--experimental-vm-modules', '--disable-warning=ExperimentalWarning', '--max-semi-space-size=64'];

/** Runs Jest in ESM mode. */
export async function jest(args, options = {}) {
  // Where servers of one run share what they would all prepare anew: test/support/servers/prepared-data.ts.
  const prepared = mkdtempSync(join(tmpdir(), 'nestjs-locked-prepared-'));
  const env = {
    ...process.env,
    ...options.env,
    LOCKED_PREPARED_DATA: prepared,
  };
  try {
    return await run(process.execPath, [...FLAGS, 'node_modules/jest/bin/jest.js', ...args], { ...options, env });
  } finally {
    rmSync(prepared, { recursive: true, force: true });
  }
}
