import { ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { getClientName, MAJOR_VERSIONS } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { runNode } from '../../../../support/processes/run-node.js';

const CHILD = 'test/integration/fencing/clients/mikro-orm/failed-login.child.mjs';
const ROLLED_BACK = 'unauthorized, resolved, fencing-unawaited-write';
const REFUSED = 'unauthorized, rejected, fencing-call-failed';

describe.each(ENGINES)('on %s', (engine) => {
  const bank = useBank(engine);

  it.each(MAJOR_VERSIONS)(
    'a failed call does not end the process if it has left a write of MikroORM %s running',
    async (version) => {
      const { code, output } = await runNode(['--no-warnings', CHILD, getClientName(version), bank.url]);
      // On MariaDB, Knex prints this if the rollback has removed a savepoint.
      const lines = output
        .replace(/^.*Transaction was implicitly committed.*\n/m, '')
        .trim()
        .split('\n');
      expect(lines).toEqual([
        `raw SQL: ${ROLLED_BACK}`,
        `an insert: ${ROLLED_BACK}`,
        `a flush: ${ROLLED_BACK}`,
        `a read and a flush: ${REFUSED}`,
        `a savepoint: ${REFUSED}`,
        `a fork: ${REFUSED}`,
        `a later flush: ${REFUSED}`,
        `a later fork: ${REFUSED}`,
        `a later savepoint: ${REFUSED}`,
        `a later query builder: ${REFUSED}`,
        `an open savepoint that writes later: ${REFUSED}`,
        `an open savepoint that ends later: ${REFUSED}`,
      ]);
      expect([code, await bank.balances()]).toEqual([0, [100, 100, 100]]);
    },
  );
});
