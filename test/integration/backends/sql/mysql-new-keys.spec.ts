import { SqlStage } from '../../../support/stages/sql.stage.js';

describe('mariadb: a key that nobody else wants', () => {
  let stage: SqlStage;

  beforeAll(async () => {
    stage = await SqlStage.start('mariadb');
  }, 120_000);
  afterAll(() => stage.stop());

  const executed = async (): Promise<number> =>
    Number((await stage.sql(`SHOW GLOBAL STATUS LIKE 'Com_stmt_execute'`))[0]?.['Value']);

  it('is taken by one statement and released by one, also when it is new', async () => {
    const table = await stage.table();
    const counts: number[] = [];
    for (const owner of ['first', 'second']) {
      const before = await executed();
      await table.acquire('k', owner, 1, 60_000);
      expect(await table.release('k', owner, { used: 1, keepMs: 0 })).toBeDefined();
      counts.push((await executed()) - before);
    }
    await table.close();
    expect(counts).toEqual([2, 2]);
  });
});
