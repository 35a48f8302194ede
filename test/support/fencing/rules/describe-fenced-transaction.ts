// The rules that a fenced transaction keeps with every database client. To add one, add an entry to a `*.rules.ts` file.
// A client that departs from it needs an entry in exceptions.ts, which asserts what happens instead.
import type { INestApplicationContext } from '@nestjs/common';
import { memory } from 'nestjs-locked';
import { allowWarnings } from '../../allow-warnings.js';
import { captureWarnings } from '../../capture-warnings.js';
import { boot } from '../../nest/application.js';
import { IS_FULL_RUN } from '../../rounds.js';
import { createLocker } from '../leases.fixture.js';
import { BATCH_CONTEXT_RULES } from './batch-context.rules.js';
import { BATCH_RULES, POSTGRES_BATCH_RULES, SQL_BATCH_RULES } from './batch.rules.js';
import { COMMIT_RULES } from './commit.rules.js';
import { EXCEPTIONS } from './exceptions.js';
import { FENCE_RULES } from './fence.rules.js';
import { INJECTED_RULES } from './injected.rules.js';
import { CALL_RULES, METHOD_RULES } from './method.rules.js';
import { MYSQL_RULES } from './mysql.rules.js';
import { PART_RULES } from './part.rules.js';
import { ROLLBACK_RULES } from './rollback.rules.js';
import {
  type Context,
  type Rules,
  type SqlClient,
  type SqlDatabase,
  type Subject,
  type TestClient,
  type TestDatabase,
} from './rule.js';
import { POSTGRES_RULES, readPooledSettings, SQL_RULES } from './sql.rules.js';
import { START_RULES } from './start.rules.js';
import { TIMER_RULES } from './timer.rules.js';

// Postgres.js prints the server's notices, and Sequelize a failed COMMIT.
allowWarnings(/there is no transaction in progress/, /^Committing transaction .* failed/);

type SqlSubject = Subject<SqlClient, SqlDatabase>;
type AnySubject = SqlSubject | Subject<TestClient, TestDatabase & { readonly engine: 'sqlite' | 'mongodb' }>;

const isOnSqlServer = (subject: AnySubject): subject is SqlSubject => 'query' in subject.database;

export function describeFencedTransaction(subject: AnySubject): void {
  describe(`a fenced transaction with ${subject.name} on ${subject.database.engine}`, () => {
    // With one connection, a rule hangs if an earlier one has not released it.
    const rules = { ...COMMIT_RULES, ...FENCE_RULES, ...START_RULES, ...CALL_RULES, ...BATCH_RULES };
    if (isOnSqlServer(subject)) {
      const { database } = subject;
      const ofEngine = database.engine === 'postgres' ? { ...POSTGRES_RULES, ...POSTGRES_BATCH_RULES } : MYSQL_RULES;
      const readSession = (client: SqlClient) => readPooledSettings({ client, database });
      describeRules(
        subject,
        1,
        { ...rules, ...SQL_RULES, ...ROLLBACK_RULES, ...SQL_BATCH_RULES, ...ofEngine },
        readSession,
      );
    } else describeRules<TestClient, TestDatabase>(subject, 1, rules);
    // These depend little on the server, and the quick run has them for the same clients on PostgreSQL.
    const hasCallRules = IS_FULL_RUN || subject.database.engine !== 'mariadb';
    const ofCalls = hasCallRules ? { ...METHOD_RULES, ...PART_RULES, ...BATCH_CONTEXT_RULES } : {};
    describeRules<TestClient, TestDatabase>(subject, 4, { ...INJECTED_RULES, ...TIMER_RULES, ...ofCalls });
  });
}

/** For a further way to set up a client that {@link describeFencedTransaction} covers. */
export function describeInjectedWrites(subject: SqlSubject): void {
  describe(`a fenced transaction with ${subject.name} on ${subject.database.engine}`, () => {
    describeRules<TestClient, TestDatabase>(subject, 4, INJECTED_RULES);
  });
}

/** @param readSession Returns the state of the pool's connection, which no rule may change. */
function describeRules<Client extends TestClient, Database extends TestDatabase>(
  subject: Subject<Client, Database>,
  poolSize: number,
  rules: Rules<Context<Client, Database>>,
  readSession?: (client: Client) => Promise<unknown>,
): void {
  describe(`and a pool of ${poolSize}`, () => {
    const warnings = captureWarnings() as string[];
    const apps: INestApplicationContext[] = [];
    let client: Client;
    let session: unknown;

    async function createContext(): Promise<Context<Client, Database>> {
      const lease = await createLocker().acquire('account:1');
      return {
        client,
        database: subject.database,
        lease,
        run: (work) => client.transact(lease, work),
        async start(service, options) {
          const providers = [service, ...(client.module.providers ?? [])];
          const app = await boot({ providers }, { backend: memory(), ...client.module.options, ...options });
          apps.push(app);
          return app.get(service);
        },
        takeWarnings: () => warnings.splice(0),
      };
    }

    beforeAll(async () => {
      client = await subject.open(poolSize);
      session = await readSession?.(client);
    }, 120_000);
    afterEach(() => Promise.all(apps.splice(0).map((app) => app.close())));
    afterAll(() => client.close());

    const tests = Object.entries(rules).map(([title, rule]): [string, typeof rule] => {
      const exception = findException(title, subject);
      if (!exception) return [title, rule];
      const name = `${exception.instead} (an exception to "${title}")`;
      return [name, (context) => ('error' in exception ? rule(context, exception.error) : exception.check(context))];
    });
    it.each(tests)('%s', async (_, rule) => {
      await rule(await createContext());
      expect({ warnings, session: await readSession?.(client) }).toEqual({ warnings: [], session });
    });
  });
}

function findException(title: string, { name, database }: Subject) {
  return EXCEPTIONS.find(
    ({ rules, clients }) => rules.some((rule) => rule === title) && clients.test(`${name} on ${database.engine}`),
  );
}
