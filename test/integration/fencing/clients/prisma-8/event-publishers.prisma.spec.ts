// What `emitAsync()` does with such an object is in ../event-publishers.slow.spec.ts.
import { carriesTransaction } from '../../../../../lib/fencing/clients/transaction-objects.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { createPool, openDb } from './prisma-8.fixture.js';

const bank = useBank('postgres');

it('finds an open transaction in an event, but neither an ended one nor the client', async () => {
  const pool = createPool(bank.url);
  const db = await openDb(pool);

  const { event, wasOpen } = await db.transaction((tx) =>
    Promise.resolve({ event: { tx }, wasOpen: carriesTransaction([{ tx }]) }),
  );
  await pool.end();

  expect([wasOpen, carriesTransaction([event]), carriesTransaction([{ db }])]).toEqual([true, false, false]);
});
