// Runs 300 seeded calls on a pool of four connections, with every client and database. A third of them make a mistake
// from mistakes.mjs, and the test compares each call's outcome with what is stored.
// It also runs calls of a method with `batch`, under the faults in batches/faults.mjs.
// A quick run has each client on one database, and the batches of three clients.
// `LOCKED_ALL_ROUNDS=1 ACCOUNTING_SEEDS=20 LOCKED_WITH=all npx jest fencing/accounting` runs all of them, with more seeds,
// and includes Prisma and MySQL.
import {
  divideClients,
  ENGINES,
  listClients,
  listJoinedClients,
  listOtherDrivers,
  useBank,
} from '../../../support/fencing/bank.fixture.js';
import { DEFERRED_CODES_DDL } from '../../../support/fencing/rules/sql.fixture.js';
import { IS_FULL_RUN } from '../../../support/rounds.js';
import { expectBatchRulesToHold } from './batches/run-batches.js';
import { expectRulesToHold, SEEDS, TIMEOUT_MS } from './run-accounting.js';

/** One client for each way to commit: on a pool, in the callback of an ORM, and through TypeORM. */
const QUICK_BATCHES = ['the plain driver', 'Knex', 'TypeORM with joinRepositories'];

const listAllClients = (engine: (typeof ENGINES)[number]) => [
  ...listClients(engine),
  ...listJoinedClients(engine),
  ...listOtherDrivers(engine),
  'TypeORM',
  'TypeORM with joinRepositories',
  'a custom client',
];

describe.each(ENGINES)('fenced transactions on %s', (engine) => {
  const bank = useBank(engine, {
    entries: 'CREATE TABLE entries (entry varchar(20) PRIMARY KEY)',
    ...(engine === 'postgres' && { deferred_codes: DEFERRED_CODES_DDL }),
  });

  beforeAll(async () => {
    // By default, PostgreSQL looks for a deadlock only after a second.
    if (engine === 'postgres') await bank.query(`ALTER ROLE ${new URL(bank.url).username} SET deadlock_timeout = 50`);
  });

  describe.each(divideClients(engine, listAllClients))('with %s', (client) => {
    it.each(SEEDS)(
      'account for every call of seed %i',
      (seed) => expectRulesToHold({ client, url: bank.url, adminUrl: bank.adminUrl, seed }),
      TIMEOUT_MS,
    );

    if (IS_FULL_RUN || QUICK_BATCHES.includes(client)) {
      it.each(SEEDS)(
        'account for every call in the batches of seed %i',
        (seed) => expectBatchRulesToHold({ client, url: bank.url, adminUrl: bank.adminUrl, seed }),
        TIMEOUT_MS,
      );
    }
  });
});
