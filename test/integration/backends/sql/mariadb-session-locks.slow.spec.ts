import { describeSessionLocks } from '../../../support/fixtures/describe-session-locks.js';
import { type SqlServer, startMariadb } from '../../../support/servers/sql-server.js';

describe('mariadb', () => {
  let server: SqlServer;

  beforeAll(async () => void (server = await startMariadb()), 120_000);
  afterAll(() => server.stop());

  describeSessionLocks(() => server.adminUrl);
});
