import { useBank } from '../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../support/processes/run-node.js';

const bank = useBank('postgres');

it.each(['Knex', 'Sequelize', 'Kysely', 'Drizzle'])(
  'a poller with %s frees its transactions, and still rolls back',
  async (name) => {
    const { code, output } = await runNode([
      '--expose-gc',
      'test/integration/fencing/clients/collected.child.mjs',
      name,
      bank.url,
    ]);
    // The client and the running timer may refer to the first and the latest of the 20 transactions.
    expect({ code, output }).toEqual({
      code: 0,
      output: expect.stringMatching(/^\{"kept":[0-2],"stale":"LOCK_STALE_TOKEN"\}\n$/),
    });
    expect(await bank.balances()).toEqual([100, 0, 100]);
  },
);
