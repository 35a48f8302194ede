import 'reflect-metadata';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isLockError } from 'nestjs-locked/core';
import { readShow } from './demos/shows.js';

const show = readShow(process.argv);

const folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-show-'));
process.once('exit', () => {
  rmSync(folder, { recursive: true, force: true });
});
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));

process.env['LOCK_URL'] = show.lock === undefined ? `sqlite:${join(folder, 'locks.db')}` : withTable(show.lock);
process.env['DATABASE_URL'] = show.database ?? `sqlite:${join(folder, 'shop.db')}`;

try {
  const { text, isKept } = await show.run();
  console.log(text);
  process.exitCode = isKept ? 0 : 1;
} catch (error) {
  const message = error instanceof Error ? error.message : String(error);
  const what = isLockError(error) ? `The lock store (--lock) cannot be used. ${message}` : message;
  // An application that could not start may have left its connections open.
  process.stderr.write(`error: ${what}\n`, () => process.exit(2));
}

/** A show brings its own table: in earnest a migration makes it. */
function withTable(lock: string): string {
  if (!/^(postgres|postgresql|mysql|mariadb):/.test(lock)) return lock;
  return `${lock}${lock.includes('?') ? '&' : '?'}createTable=true`;
}
