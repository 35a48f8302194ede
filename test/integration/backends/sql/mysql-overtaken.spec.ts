import { isGrant } from '../../../../lib/backends/sql/table/lock-table.js';
import { mysqlStatements } from '../../../../lib/backends/sql/mysql/mysql.statements.js';
import { toShortName } from '../../../../lib/backends/sql/mysql/owner-column.js';
import { SqlStage } from '../../../support/stages/sql.stage.js';

const LEASE_MS = 10_000;
const HOUR_MS = 3_600_000;
const OWNER = 'owner';
const NAME = toShortName(OWNER);
const PARAMS = { key: 'k', name: NAME, entry: `${NAME}|`, turns: 1, leaseMs: LEASE_MS, maxLength: 0 };

/** A statement's clock stands still from its beginning, however long it waits for the table while later ones pass. */
describe('mariadb: statements that were overtaken', () => {
  const { acquire, renew } = mysqlStatements('nestjs_locked', 'nestjs_locked_marks');
  let stage: SqlStage;

  beforeAll(async () => {
    stage = await SqlStage.start('mariadb');
  }, 120_000);

  beforeEach(async () => {
    await stage.clear();
    const table = await stage.table();
    expect(isGrant(await table.acquire('k', OWNER, 1, LEASE_MS))).toBe(true);
    await table.close();
  });

  afterAll(() => stage.stop());

  const endsAt = async (): Promise<number> => Number((await stage.row('k'))['expires_at']);

  it.each([
    ['a renewal', renew.text, renew.bind(PARAMS)],
    ['a repeated request', acquire.text, acquire.bind(PARAMS)],
  ])(
    '%s that comes late does not shorten the lease, and ends one of a clock that was ahead',
    async (_, sql, values) => {
      const before = await endsAt();
      await stage.server.administer(async (query) => {
        await query('SET timestamp = UNIX_TIMESTAMP(SYSDATE(6)) - 5');
        await query(sql, values);
      });
      expect(await endsAt()).toBe(before);

      await stage.sql(`UPDATE nestjs_locked SET expires_at = expires_at + ${HOUR_MS}`);
      await stage.sql(sql, values);
      expect(await endsAt()).toBeLessThan(before + 3 * LEASE_MS);
    },
  );
});
