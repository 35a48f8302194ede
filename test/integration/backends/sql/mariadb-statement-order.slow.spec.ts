import { describeStatementOrder } from '../../../support/fixtures/describe-statement-order.js';
import { type SqlServer, startMariadb } from '../../../support/servers/sql-server.js';

describe('mariadb', () => {
  let server: SqlServer;

  beforeAll(async () => void (server = await startMariadb()), 120_000);
  afterAll(() => server.stop());

  describeStatementOrder(() => server.adminUrl);
});
