import { listClients, useBank } from '../../../support/fencing/bank.fixture.js';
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

describe('an unawaited write after a caught duplicate key on PostgreSQL', () => {
  const bank = useBank('postgres');
  const names = [...listClients('postgres'), 'postgres.js', 'Drizzle and a joined pool', 'Kysely and a joined pool'];

  it.each(names)("causes a warning with %s, whereas the call's own error ends the process", async (name) => {
    const child = 'test/integration/fencing/clients/aborted-transaction.child.mjs';
    const { code, output } = await runNode([child, name, bank.url]);
    expect(output).toMatch(/warning: fencing-call-failed[^]*The process lives/);
    expect(output).toContain('call: conflict');
    expect(output).toContain(name.startsWith('MikroORM') ? 'fails with DriverException' : 'fails with');
    expect([code, await bank.balances()]).toEqual([1, [100, 100, 100]]);
  });
});
