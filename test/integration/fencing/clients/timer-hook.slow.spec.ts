import { useBank } from '../../../support/fencing/bank.fixture.js';
import { DEFERRED_CODES_DDL } from '../../../support/fencing/rules/sql.fixture.js';
import { runNode } from '../../../support/processes/run-node.js';

const CHILD = 'test/integration/fencing/clients/timer-hook.child.mjs';
const bank = useBank('postgres', { deferred_codes: DEFERRED_CODES_DDL });

it.each(['Kysely and a joined pool', 'Drizzle and nestjs-cls'])(
  'with %s, enables the async hook only from a rollback until the timers of that transaction have fired',
  async (name) => {
    const steps = { afterCommit: false, failure: '23505', withPendingTimer: true, write: 'stored', afterTimer: false };
    const { code, output } = await runNode(['--expose-gc', CHILD, name, bank.url]);
    expect({ code, output }).toEqual({ code: 0, output: `${JSON.stringify(steps)}\n` });
    expect(await bank.balances()).toEqual([0, 0, 100]);
  },
);
