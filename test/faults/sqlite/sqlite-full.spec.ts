import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';
import { SQLITE_ENGINES } from '../../support/clients/sqlite-engines.js';

const execute = promisify(execFile);

/** The COMMIT fails after the statement has returned its row, so a grant must only count once the COMMIT succeeds. */
describe.each(SQLITE_ENGINES)('F48: sqlite on %s: the disk is full', (engine) => {
  it('throws a backend error, and every reported grant is in the file', async () => {
    const file = await LockFile.create({ engine });
    const limited = `trap '' XFSZ; ulimit -f 200; exec "$0" "$@"`;
    const child = ['test/faults/sqlite/sqlite-full.child.mjs', file.url];
    const { stdout } = await execute('/bin/sh', ['-c', limited, process.execPath, ...child], { env: {} });
    const { granted, error } = JSON.parse(stdout) as { granted: string[]; error: unknown };

    expect(error).toMatchObject({ code: 'LOCK_BACKEND', transient: false });
    expect(granted.length).toBeGreaterThan(10);
    const stored = new Set(file.rows('SELECT name FROM nestjs_locked').flat());
    expect(granted.filter((key) => !stored.has(key))).toEqual([]);
    await file.remove();
  }, 30_000);
});
