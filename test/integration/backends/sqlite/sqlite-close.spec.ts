import type { LockBackend } from '../../../../lib/core/contract/backend.js';
import { SQLITE_ENGINES } from '../../../support/clients/sqlite-engines.js';
import { granted, LockFile, request } from '../../../support/stages/sqlite.lock-file.js';

describe.each(SQLITE_ENGINES)('sqlite on %s: close()', (engine) => {
  let file: LockFile;
  let backend: LockBackend;

  beforeEach(async () => {
    file = await LockFile.make({ engine });
    backend = file.open();
  });

  afterEach(() => file.remove());

  it('ends what is under way: nothing is granted after it, and nothing opens the file again', async () => {
    await backend.ping();
    const foreign = file.connect();
    try {
      foreign.exec('BEGIN IMMEDIATE');
      const acquiring = backend.acquire(request());
      await backend.close?.();
      foreign.exec('ROLLBACK');
      await expect(acquiring).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'not-applied' });
      // A later call may open it again, and finds the key free.
      await granted(backend);
    } finally {
      foreign.close();
    }
  });

  it('refuses what waited while the file was opened', async () => {
    // oxlint-disable-next-line jest/valid-expect -- awaited below
    const acquiring = expect(backend.acquire(request())).rejects.toMatchObject({ outcome: 'not-applied' });
    await backend.close?.();
    await acquiring;
  });
});
