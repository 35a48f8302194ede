import { isGrant } from '../../../../lib/backends/sql/table/lock-table.js';
import { mysqlStatements } from '../../../../lib/backends/sql/mysql/mysql.statements.js';
import { toShortName } from '../../../../lib/backends/sql/mysql/owner-column.js';
import { SqlFixture } from '../../../support/fixtures/sql.fixture.js';

const LEASE_MS = 10_000;
const HOUR_MS = 3_600_000;
const OWNER = 'owner';
const NAME = toShortName(OWNER);
const PARAMS = { key: 'k', name: NAME, entry: `${NAME}|`, turns: 1, leaseMs: LEASE_MS, maxLength: 0, isAdmitted: 0 };

/** A statement's clock is fixed when it starts. If it then waits for the table, later statements can finish first. */
describe('mariadb: delayed statements', () => {
  const { acquire, renew } = mysqlStatements('nestjs_locked', 'nestjs_locked_marks');
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start('mariadb');
  }, 120_000);

  beforeEach(async () => {
    await fixture.clear();
    const table = await fixture.table();
    expect(isGrant(await table.acquire('k', OWNER, 1, LEASE_MS))).toBe(true);
    await table.close();
  });

  afterAll(() => fixture.stop());

  const readExpiry = async (): Promise<number> => Number((await fixture.row('k'))['expires_at']);

  it.each([
    ['a renewal', renew.text, renew.bind(PARAMS)],
    ['a retried acquire', acquire.text, acquire.bind(PARAMS)],
  ])(
    '%s does not shorten the lease if it is delayed, but corrects an expiry set by a clock that was ahead',
    async (_, sql, values) => {
      const before = await readExpiry();
      await fixture.server.administer(async (query) => {
        await query('SET timestamp = UNIX_TIMESTAMP(SYSDATE(6)) - 5');
        await query(sql, values);
      });
      expect(await readExpiry()).toBe(before);

      await fixture.sql(`UPDATE nestjs_locked SET expires_at = expires_at + ${HOUR_MS}`);
      await fixture.sql(sql, values);
      expect(await readExpiry()).toBeLessThan(before + 3 * LEASE_MS);
    },
  );
});
