import { describeLockBackend } from '../../../../lib/testing/index.js';
import { SQLITE_ENGINES } from '../../../support/clients/sqlite-engines.js';
import { acquireOrFail, LockFile } from '../../../support/fixtures/sqlite-lock-file.js';

describe.each(SQLITE_ENGINES)('on %s', (engine) => {
  describeLockBackend('sqlite', async () => {
    const file = await LockFile.create({ engine });
    return {
      open: () => file.open(),
      close: () => file.remove(),
      residue: () => Promise.resolve(file.count('owner IS NOT NULL')),
      purge: () => file.purgeAsIfIdle(),
    };
  });

  it('continues from the stored token if that is ahead of the clock', async () => {
    const file = await LockFile.create({ engine });
    const hourInMicroseconds = 3_600_000_000n;
    try {
      const backend = file.open();
      const earlier = await acquireOrFail(backend, { key: 'stock' });
      await earlier.release({ used: 1 });
      file.execute(`UPDATE nestjs_locked SET last_token = last_token + ${hourInMicroseconds}`);

      const later = await acquireOrFail(backend, { key: 'stock' });

      expect(later.first).toBe(earlier.first + hourInMicroseconds + 1n);
    } finally {
      await file.remove();
    }
  });
});
