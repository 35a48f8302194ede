// The exception in "Database writes": a client that does not join cannot see a write inside a procedure or function.
import { currentTransaction } from 'nestjs-locked/fencing';
import type { Pool } from 'pg';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { type OpenClient, openClient } from '../../../support/fencing/open-client.mjs';
import { UNCHANGED, useService } from './describe-joining.js';

const WRITE = 'UPDATE accounts SET balance = 0 WHERE id = 1';

const bank = useBank('postgres');
let client: OpenClient;

beforeAll(async () => {
  await bank.query(`CREATE PROCEDURE empty_account() LANGUAGE sql AS '${WRITE}'`);
  await bank.query(`CREATE FUNCTION emptied_account() RETURNS void LANGUAGE sql AS '${WRITE}'`);
});
beforeEach(async () => {
  client = await openClient('the plain driver', bank.adminUrl, 3);
});
const { rollBack } = useService(() => client.transactions);
afterEach(() => client.close());

describe.each(['CALL empty_account()', `DO 'BEGIN ${WRITE}; END'`, 'SELECT emptied_account()'])('%s', (sql) => {
  const getPool = () => client.transactions.client as Pool;

  it('is neither refused nor rolled back on a pool that does not join', async () => {
    await rollBack(() => getPool().query(sql));
    expect(await bank.balances()).toEqual([0, 100, 100]);
  });

  it('is rolled back through currentTransaction()', async () => {
    await rollBack(() => currentTransaction(getPool()).query(sql));
    expect(await bank.balances()).toEqual(UNCHANGED);
  });
});
