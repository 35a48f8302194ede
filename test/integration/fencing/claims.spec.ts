import type { DataSource } from 'typeorm';
import { MemoryBackend } from '../../../lib/backends/memory/index.js';
import { fencedTransaction as fencedOnTypeorm } from '../../../lib/backends/typeorm/index.js';
import { type Claim, Locker, StaleTokenError } from '../../../lib/core/index.js';
import { fencedTransaction } from '../../../lib/fencing/index.js';
import { FakeClock } from '../../../lib/testing/index.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { ENGINES, listClients, useBank } from './clients/bank.fixture.js';
import { type OpenClient, openClient } from './clients/open-client.mjs';
import { createStock, FencingFixture, FIXTURE_ENGINES, readFences, readSold, sell } from './fencing.fixture.js';

/** Returns a claim that expired an hour ago, and that of the next owner. */
async function takeExpiredAndNewer(key: string): Promise<{ expired: Claim; newer: Claim }> {
  const clock = new FakeClock();
  clock.jumpWall(Date.now() - clock.wall() - 3_600_000);
  const locker = new Locker(new MemoryBackend(clock), { clock });
  await locker.claim(key, { owner: 'ann', ttl: '1s' });
  const expired = (await locker.getClaim(key))!;
  clock.block(3_600_000);
  await locker.claim(key, { owner: 'bob', ttl: '365d' });
  const newer = (await locker.getClaim(key))!;
  await locker.close();
  return { expired, newer };
}

describe.each(firstInQuickRun(ENGINES))('a fenced transaction under a claim on %s', (engine) => {
  const bank = useBank(engine);
  let client: OpenClient;
  const setBalance = (claim: Claim, balance: number): Promise<unknown> =>
    fencedTransaction(client.transactions, claim, async (tx) => {
      await client.transactions.query(tx, `UPDATE accounts SET balance = ${balance} WHERE id = 1`);
    });

  afterEach(() => client.close());

  it.each(listClients(engine))('commits with %s until a newer owner has raised the fence', async (name) => {
    client = await openClient(name, bank.url, 2);
    const { expired, newer } = await takeExpiredAndNewer('account:1');
    await setBalance(expired, 1);
    expect(await bank.balances()).toEqual([1, 100, 100]);
    await setBalance(newer, 2);
    await expect(setBalance(expired, 3)).rejects.toThrow(StaleTokenError);
    expect(await bank.balances()).toEqual([2, 100, 100]);
  });

  it("refuses a forged claim, a claim's result and the token of a lease", async () => {
    client = await openClient(listClients(engine)[0]!, bank.url, 2);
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

  it("commits until a newer owner has raised the claim's own fence", async () => {
    const { id, key } = await createStock(dataSource);
    const { expired, newer } = await takeExpiredAndNewer(key);
    for (const claim of [expired, newer]) await fencedOnTypeorm(dataSource, claim, sell(id));
    await expect(fencedOnTypeorm(dataSource, expired, sell(id))).rejects.toThrow(StaleTokenError);
    expect(await readSold(dataSource, id)).toBe(2);
    expect(await readFences(dataSource, key)).toEqual([{ storeKey: `${key}#claim`, token: newer.token }]);
  });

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
