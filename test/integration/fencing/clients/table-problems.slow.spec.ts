import { DataSource } from 'typeorm';
import { Locker } from 'nestjs-locked/core';
import { fencedTransaction } from 'nestjs-locked/fencing';
import { lockTableDdl, markTableDdl, postgres } from 'nestjs-locked/postgres';
import * as typeorm from 'nestjs-locked/typeorm';
import { adaptClient } from '../../../../lib/fencing/clients/adapt-client.js';
import { findFenceTableProblem as findTypeOrmProblem } from '../../../../lib/fencing/clients/typeorm/fence-table.check.js';
import { findFenceTableProblem } from '../../../../lib/fencing/transaction/dialect/startup-check.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { type OpenClient, openClient } from '../../../support/fencing/open-client.mjs';

const bank = useBank('postgres', {
  nestjs_locked: lockTableDdl('postgres'),
  nestjs_locked_marks: markTableDdl('postgres'),
});
const warnings = captureWarnings();
let client: OpenClient;

const run = async (table?: string) =>
  await fencedTransaction(client.transactions, await createLocker().acquire('key'), { table }, () => client.read(1));

beforeEach(async () => {
  client = await openClient('Drizzle', bank.url, 1);
});
afterEach(() => client.close());

describe('a missing fence table', () => {
  it('is a missing setup, with advice that fits a registered client', async () => {
    const calling = run('missing');
    await expect(calling).rejects.toMatchObject({ transient: false, unprepared: true, outcome: 'not-applied' });
    await expect(calling).rejects.toThrow(/search_path.*`schema` option of PrismaPg/);
    await expect(calling).rejects.not.toThrow(/TypeORM/);
  });

  it('is explained if TypeORM has created it with its `entityPrefix`', async () => {
    await bank.query('CREATE SCHEMA shop');
    const dataSource = await new DataSource({
      ...{ type: 'postgres', url: bank.adminUrl, schema: 'shop', entityPrefix: 'shop_' },
      ...{ entities: [typeorm.fenceEntity('postgres')], synchronize: true },
    }).initialize();
    try {
      expect(await findTypeOrmProblem(dataSource)).toMatch(/`entityPrefix`/);
      const calling = typeorm.fencedTransaction(dataSource, await createLocker().acquire('key'), () => client.read(1));
      await expect(calling).rejects.toThrow(/`entityPrefix`/);
    } finally {
      await dataSource.destroy();
    }
  });
});

describe('row-level security', () => {
  const TABLES = ['nestjs_locked', 'nestjs_locked_marks', 'nestjs_locked_fences'];
  const ADVICE = /[Rr]ow-level security.*CREATE POLICY/;
  const forEachTable = (toSql: (table: string) => string) => bank.query(TABLES.map(toSql).join('; '));
  const createPolicies = (role: string) =>
    forEachTable((table) => `CREATE POLICY locks ON ${table} TO ${role} USING (true)`);
  let locker: Locker;

  beforeAll(() => forEachTable((table) => `ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY`));
  beforeEach(() => {
    locker = new Locker(postgres({ url: bank.url }));
  });
  afterEach(async () => {
    await locker.close();
    await forEachTable((table) => `DROP POLICY IF EXISTS locks ON ${table}`);
  });

  it('is named in the error of the fencing check, and at startup', async () => {
    await expect(run()).rejects.toThrow(ADVICE);
    expect(await findFenceTableProblem(adaptClient(client.transactions))).toMatch(ADVICE);
  });

  it('is named in the errors of the backend, which warns that it hides rows', async () => {
    await locker.close();
    locker = new Locker(postgres({ url: bank.url }), { strict: false });
    await createPolicies(new URL(bank.adminUrl).username);
    await expect(locker.acquire('key')).rejects.toThrow(ADVICE);
    await locker.getClaim('key');
    expect(warnings).toEqual([
      expect.stringMatching(/^NESTJS_LOCKED_SQL Row-level security.*"nestjs_locked".*CREATE POLICY/),
      expect.stringMatching(/"nestjs_locked_marks".*unsafe.*getClaim\(\)/),
    ]);
  });

  it.each(['the role', 'PUBLIC'])('is no problem with a policy for %s', async (role) => {
    await createPolicies(role === 'PUBLIC' ? role : new URL(bank.url).username);
    await locker.using('key', () => locker.getClaim('other'));
    expect(await run()).toBe(100);
    expect(await findFenceTableProblem(adaptClient(client.transactions))).toBeUndefined();
    expect(warnings).toEqual([]);
  });
});
