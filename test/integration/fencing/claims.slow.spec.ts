import type { DataSource } from 'typeorm';
import { fencedTransaction as fencedOnTypeorm } from '../../../lib/backends/typeorm/index.js';
import type { Claim } from '../../../lib/core/index.js';
import { fencedTransaction } from '../../../lib/fencing/index.js';
import { ENGINES, useBank } from '../../support/fencing/bank.fixture.js';
import { createStock, FencingFixture, FIXTURE_ENGINES, sell } from '../../support/fencing/fencing.fixture.js';
import { type OpenClient, openClient } from '../../support/fencing/open-client.mjs';
import { takeExpiredAndNewer } from '../../support/fencing/rules/fence.rules.js';
import { firstInQuickRun } from '../../support/rounds.js';

describe.each(firstInQuickRun(ENGINES))('a fenced transaction under a claim on %s', (engine) => {
  const bank = useBank(engine);
  let client: OpenClient;
  const setBalance = (claim: Claim, balance: number): Promise<unknown> =>
    fencedTransaction(client.transactions, claim, async (tx) => {
      await client.transactions.query(tx, `UPDATE accounts SET balance = ${balance} WHERE id = 1`);
    });

  afterEach(() => client.close());

  it("refuses a forged claim, a claim's result and the token of a lease", async () => {
    client = await openClient('the plain driver', bank.url, 2);
    const { newer } = await takeExpiredAndNewer('account:1');
    await expect(setBalance({ ...newer, token: 2n ** 62n }, 1)).rejects.toThrow(/in the future/);
    for (const other of [{ claimed: true, claim: newer }, { ...newer, storeKey: 'account:1' }, undefined])
      await expect(setBalance(other as never, 1)).rejects.toThrow(/needs a lease, a lease set or a claim/);
    expect(await bank.query('SELECT token FROM nestjs_locked_fences')).toEqual([]);
  });
});

describe.each(FIXTURE_ENGINES)('a fenced transaction of TypeORM under a claim on %s', (engine) => {
  let fixture: FencingFixture;
  let dataSource: DataSource;

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
    dataSource = await fixture.open();
  }, 120_000);
  afterAll(() => fixture.stop());

  it('cannot be nested', async () => {
    const { id, key } = await createStock(dataSource);
    const { newer } = await takeExpiredAndNewer(key);
    const nested = fencedOnTypeorm(dataSource, newer, () => fencedOnTypeorm(dataSource, newer, sell(id)));
    await expect(nested).rejects.toMatchObject({ code: 'LOCK_USAGE' });
  });

  if (engine === 'postgres') {
    it("has the timeouts of a default lease, regardless of the claim's expiry", async () => {
      for (const claim of Object.values(await takeExpiredAndNewer('timeouts'))) {
        const sql = "SELECT current_setting('idle_in_transaction_session_timeout') AS idle";
        expect(await fencedOnTypeorm(dataSource, claim, (manager) => manager.query(sql))).toEqual([{ idle: '10s' }]);
      }
    });
  }
});
