import { useBank } from '../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../support/processes/run-node.js';

const CLIENTS = ['the plain driver', 'Drizzle', 'Drizzle and nestjs-cls', 'Kysely', 'Knex', 'Sequelize'];

describe.each([
  ['postgres', [...CLIENTS, 'postgres.js', 'Drizzle and postgres.js']],
  ['mariadb', CLIENTS],
] as const)('the unawaited writes of a failed call on %s', (engine, names) => {
  const bank = useBank(engine);

  it.each(names)('cause a warning with %s, and do not end the process', async (name) => {
    const { code, output } = await runNode(['test/integration/fencing/clients/late-tasks.child.mjs', name, bank.url]);
    expect(output).toMatch(/warning: fencing-call-failed[^]*The process lives/);
    expect([code, await bank.balances()]).toEqual([0, [100, 100, 100]]);
  });
});
