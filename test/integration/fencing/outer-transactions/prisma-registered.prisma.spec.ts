// This needs a file of its own, because one provider would change Prisma's class for all tests.
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { deposit, useApplication } from './application.fixture.js';
import { openPrisma } from './clients.fixture.js';
import { EARLY_RELEASE, UNCHANGED } from './describe-outer-transactions.js';

const bank = useBank('postgres');
const app = useApplication(() => openPrisma('prisma', bank.url), true);

it('refuses COMMIT on a registered client that is no provider', async () => {
  const call = app.client.transaction((tx) => app.teller.locked(() => deposit(tx)));
  await expect(call).rejects.toMatchObject(EARLY_RELEASE);
  expect(await bank.balances()).toEqual(UNCHANGED);
});
