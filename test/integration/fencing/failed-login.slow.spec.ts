import { listClients, useBank } from '../../support/fencing/bank.fixture.js';
import { runNode } from '../../support/processes/run-node.js';

const bank = useBank('postgres');

it.each([...listClients('postgres'), 'Drizzle and a joined pool'])(
  'with %s, the audit task of a failed login neither ends the process nor stores its write',
  async (name) => {
    const { code, output } = await runNode(['test/integration/fencing/failed-login.child.mjs', name, bank.url]);
    const lines = output.split('\n').filter((line) => /^(?:fatal|other error): |^The process lives/.test(line));
    expect([code, lines, await bank.balances()]).toEqual([0, ['The process lives'], [100, 100, 100]]);
    expect(output).toContain('The running write resolves');
    // Postgres.js does not show its replies.
    if (!name.includes('postgres.js')) expect(output).toContain('warning: a running write: fencing-unawaited-write');
  },
);
