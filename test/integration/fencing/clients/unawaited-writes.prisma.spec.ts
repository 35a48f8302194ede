import { useBank } from '../../../support/fencing/bank.fixture.js';
import { runNode } from '../../../support/processes/run-node.js';

const CHILD = 'test/integration/fencing/clients/unawaited-writes.child.mjs';
const ROLLED_BACK = 'unauthorized, resolved, fencing-unawaited-write';
const REFUSED = 'unauthorized, rejected, fencing-call-failed';

/** Such a write may also get the warning about a running one. */
const refusedAfterStart = (name: string): unknown =>
  expect.stringMatching(`^${name}: unauthorized, rejected, .*fencing-call-failed$`);

const bank = useBank('postgres');

it.each(['typeorm', 'prisma', 'prisma-6'])(
  'a failed call does not end the process if it has left a write of %s running',
  async (client) => {
    const { code, output } = await runNode(['--no-warnings', CHILD, client, bank.url]);
    expect(output.trim().split('\n')).toEqual([
      `raw SQL: ${ROLLED_BACK}`,
      `an insert: ${ROLLED_BACK}`,
      `an update: ${ROLLED_BACK}`,
      `a later write: ${REFUSED}`,
      refusedAfterStart('a nested transaction'),
      refusedAfterStart('a write after an aborting error'),
      ...(client === 'typeorm' ? [] : [`a query that starts later: ${REFUSED}`]),
    ]);
    expect([code, await bank.balances()]).toEqual([0, [100, 100, 100]]);
  },
);
