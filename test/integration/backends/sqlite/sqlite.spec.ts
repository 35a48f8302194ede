import { describeLockBackend } from '../../../../lib/testing/index.js';
import { SQLITE_ENGINES } from '../../../support/clients/sqlite-engines.js';
import { LockFile } from '../../../support/fixtures/sqlite-lock-file.js';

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
});
