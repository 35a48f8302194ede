import { SqlFixture } from '../../../support/fixtures/sql.fixture.js';

describe('mariadb: an uncontended key', () => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start('mariadb');
  }, 120_000);
  afterAll(() => fixture.stop());

  const countStatements = async (): Promise<number> =>
    Number((await fixture.sql(`SHOW GLOBAL STATUS LIKE 'Com_stmt_execute'`))[0]?.['Value']);

  it('is acquired with one statement and released with one, even if it is new', async () => {
    const table = await fixture.table();
    const counts: number[] = [];
    for (const owner of ['first', 'second']) {
      const before = await countStatements();
      await table.acquire('k', owner, 1, 60_000);
      expect(await table.release('k', owner, { used: 1, keepMs: 0 })).toBeDefined();
      counts.push((await countStatements()) - before);
    }
    await table.close();
    expect(counts).toEqual([2, 2]);
  });
});
