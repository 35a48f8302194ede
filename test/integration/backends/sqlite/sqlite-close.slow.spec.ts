import type { LockBackend } from '../../../../lib/core/contract/backend.js';
import { SQLITE_ENGINES } from '../../../support/clients/sqlite-engines.js';
import { acquireOrFail, LockFile, createAcquireRequest } from '../../../support/fixtures/sqlite-lock-file.js';

describe.each(SQLITE_ENGINES)('sqlite on %s: close()', (engine) => {
  let file: LockFile;
  let backend: LockBackend;

  beforeEach(async () => {
    file = await LockFile.create({ engine });
    backend = file.open();
  });

  afterEach(() => file.remove());

  it('rejects a call in flight, which neither acquires the key nor reopens the file', async () => {
    await backend.ping();
    const otherConnection = file.connect();
    try {
      otherConnection.exec('BEGIN IMMEDIATE');
      const acquiring = backend.acquire(createAcquireRequest());
      await backend.close?.();
      otherConnection.exec('ROLLBACK');
      await expect(acquiring).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'not-applied' });
      // A later call reopens the file and finds the key free.
      await acquireOrFail(backend);
    } finally {
      otherConnection.close();
    }
  });

  it('rejects a call that is waiting for the file to open', async () => {
    // oxlint-disable-next-line jest/valid-expect -- awaited below
    const acquiring = expect(backend.acquire(createAcquireRequest())).rejects.toMatchObject({ outcome: 'not-applied' });
    await backend.close?.();
    await acquiring;
  });
});
