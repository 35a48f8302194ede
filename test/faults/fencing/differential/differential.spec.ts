// Runs seeded programs in each client's own transaction, and in a method with `transaction: true`. Compares the result
// or error of the call and of each step, the stored rows, the pool and its sessions. A quick run has 2 seeds, and
// divides the clients between PostgreSQL and MariaDB. A full run has 20 seeds on every client and database.
//
//   DIFFERENTIAL_SEEDS=50                        sets the number of seeds
//   DIFFERENTIAL_PROGRAM='{"steps":["close"]}'   runs only this program; a failure prints its program in this form
//   DIFFERENTIAL_BUILD=<folder>                  tests the package in another built checkout or an unpacked tarball
//
// A difference is a bug unless the manual, TSDoc or a header comment promises it. In that case, add it to differences.ts.
// To test other options of LockModule, add an entry to `CONFIGURATIONS`.
import {
  divideClients,
  ENGINES,
  listClients,
  listJoinedClients,
  listOtherDrivers,
  useBank,
} from '../../../support/fencing/bank.fixture.js';
import { IS_FULL_RUN } from '../../../support/rounds.js';
import { type Configuration, expectNoDifferences, TIMEOUT_MS } from './run-differential.js';

/** The configurations besides the registered clients, by title. */
const CONFIGURATIONS: Record<string, Configuration> = {
  'TypeORM with joinRepositories': { client: 'TypeORM', usesInjected: true },
  TypeORM: { client: 'TypeORM', moduleOptions: { joinRepositories: false } },
  ...(IS_FULL_RUN && {
    'a custom client': { client: 'a custom client' },
    "MikroORM's injected manager": { client: 'MikroORM', usesInjected: true },
  }),
};

describe.each(ENGINES)('on %s, a fenced transaction behaves like the own transaction', (engine) => {
  const bank = useBank(engine, {
    entries: 'CREATE TABLE entries (entry varchar(20) PRIMARY KEY)',
    orders:
      'CREATE TABLE orders (id int PRIMARY KEY, owner int, FOREIGN KEY (owner) REFERENCES accounts (id) ON DELETE CASCADE)',
  });
  const expectSame = (configuration: Configuration) =>
    expectNoDifferences({ ...configuration, url: bank.url, adminUrl: bank.adminUrl });

  const clients = [...divideClients(engine, listClients), ...listOtherDrivers(engine)];
  // That adapter sends SAVEPOINT as a prepared statement, which MySQL refuses also in its own transactions.
  const lacksSavepoints = (client: string): boolean => engine === 'mysql' && client === 'Prisma and nestjs-cls';
  it.each(clients)('of %s', (client) => expectSame({ client, lacksSavepoints: lacksSavepoints(client) }), TIMEOUT_MS);

  for (const client of divideClients(engine, listJoinedClients))
    it(`of ${client}`, () => expectSame({ client, usesInjected: true }), TIMEOUT_MS);

  const titles = divideClients(engine, () => Object.keys(CONFIGURATIONS));
  it.each(titles)('of %s', (title) => expectSame(CONFIGURATIONS[title]!), TIMEOUT_MS);
});
