// Joined methods that take turns without a query, against the servers' idle timeouts. All clients run at once, to save time.
import { setTimeout as sleep } from 'node:timers/promises';
import type { INestApplicationContext } from '@nestjs/common';
import { Locked, type LockModuleOptions, memory } from 'nestjs-locked';
import { allowWarnings } from '../../support/allow-warnings.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { ENGINES, listClients } from '../../support/fencing/bank.fixture.js';
import { PARALLEL_FLUSH } from '../../support/fencing/mikro-orm/versions.fixture.js';
import type { SqlClient, SqlDatabase } from '../../support/fencing/rules/rule.js';
import { registeredClient, useSqlDatabase } from '../../support/fencing/rules/sql.fixture.js';
import { typeOrmClients } from '../../support/fencing/rules/typeorm.fixture.js';
import { Gate } from '../../support/gate.js';
import { boot } from '../../support/nest/application.js';
import { firstInQuickRun, IS_FULL_RUN } from '../../support/rounds.js';

type Work = () => unknown;
type Scenario = (shop: Shop, client: SqlClient, id: number) => Promise<unknown>;

interface Shop {
  outer(work: Work): Promise<unknown>;
  part(index: number, work: Work): Promise<unknown>;
}

// Sequelize prints this after the server's timeout.
allowWarnings(/^Rolling back transaction .* failed/);

const FIRST_ID = 10;
const PARTS = Array.from({ length: 40 }, (_, index) => index);
const warnings = captureWarnings();
let count = 0;

function defineShop(id: number) {
  const keys = PARTS.map((index) => `${id}:${index}`);
  class Service implements Shop {
    static {
      Object.defineProperty(this, 'name', { value: `Shop${++count}` });
    }

    @Locked(keys, { transaction: true })
    async outer(work: Work): Promise<unknown> {
      return await work();
    }

    @Locked((index: number) => keys[index]!, { transaction: true })
    async part(_index: number, work: Work): Promise<unknown> {
      return await work();
    }
  }
  return Service;
}

/** Returns a function that runs a scenario with each client, on an account of its own, and lists the clients that failed. */
function useClients(database: SqlDatabase) {
  const names = listClients(database.engine);
  if (database.engine === 'postgres') names.push('Drizzle and a joined pool');
  if (names.includes('Prisma')) names.push('Prisma with joined queries');
  const subjects = [...names.map((name) => registeredClient(name, database)), ...typeOrmClients(database)];
  const clients: SqlClient[] = [];
  const apps: INestApplicationContext[] = [];

  afterEach(async () => {
    for (const app of apps.splice(0)) await app.close();
    for (const client of clients.splice(0)) await client.close();
  });

  async function runAll(scenario: Scenario, options: Partial<LockModuleOptions> = {}): Promise<string[]> {
    const calls: (() => Promise<unknown>)[] = [];
    for (const [index, subject] of subjects.entries()) {
      const id = FIRST_ID + index;
      await database.query(`INSERT INTO accounts VALUES (${id}, 0)`);
      const client = await subject.open(2);
      clients.push(client);
      const Service = defineShop(id);
      const providers = [Service, ...(client.module.providers ?? [])];
      const settings = { backend: memory(), lease: '4s', mysqlIdleTimeout: true, ...client.module.options, ...options };
      const app = await boot({ providers }, settings);
      apps.push(app);
      calls.push(() => scenario(app.get(Service), client, id));
    }
    const results = await Promise.allSettled(calls.map((call) => call()));
    return results.flatMap((result, index) =>
      result.status === 'rejected' ? [`${subjects[index]!.name}: ${String(result.reason)}`] : [],
    );
  }

  return {
    runAll,
    clientCount: subjects.length,
    postgresJsId: FIRST_ID + names.indexOf('Drizzle and postgres.js'),
    countWritten: async () => (await database.balances()).filter((balance) => balance === 1).length,
  };
}

describe.each(firstInQuickRun(ENGINES))('joined methods that take turns on %s', (engine) => {
  const database = useSqlDatabase(engine);

  describe('without a query', () => {
    const { runAll, clientCount, countWritten, postgresJsId } = useClients(database);
    const forEachClient = (text: string) => Array<unknown>(clientCount).fill(expect.stringContaining(text));

    it('commit although their waits add up to more than a lease', async () => {
      const failures = await runAll((shop, client, id) =>
        shop.outer(async () => {
          await Promise.all(PARTS.map((index) => shop.part(index, () => sleep(125))));
          await client.write(id, 1);
        }),
      );
      expect([failures, await countWritten(), warnings]).toEqual([[], clientCount, []]);
    }, 60_000);

    // The rest does not depend on the server.
    if (engine !== 'postgres') return;

    it('commit if two of them await a later one, and `strict` allows the overlap', async () => {
      const awaitLater: Scenario = (shop, client, id) => {
        const gate = new Gate();
        const last = () => client.write(id, 1).finally(() => gate.open());
        const works = [() => gate.pass(), () => gate.pass(), last];
        return shop.outer(() => Promise.all(works.map((work, index) => shop.part(index, work))));
      };
      const allow = ['fencing-overlapping-parts', 'fencing-parallel-flush'];
      const failures = await runAll(awaitLater, { strict: { allow } });
      expect([failures, await countWritten()]).toEqual([[], clientCount]);
      // The methods end together, so with MikroORM their flushes overlap too.
      expect(warnings.filter((warning) => !PARALLEL_FLUSH.test(warning))).toEqual(forEachClient('at the same time'));
    }, 60_000);

    it('are refused by default if one awaits a later one', async () => {
      const failures = await runAll(async (shop, client, id) => {
        // The refusal takes 90 s with this client, which hides its queries. turns.spec.ts tests that with a fake clock.
        if (id === postgresJsId) return;
        const gate = new Gate();
        const callLater = () => shop.part(1, () => client.write(id, 1)).finally(() => gate.open());
        await shop.outer(() => Promise.all([shop.part(0, () => gate.pass()), callLater()]));
      });
      expect([failures, await countWritten()]).toEqual([forEachClient('fencing-overlapping-parts').slice(1), 0]);
    }, 60_000);

    if (IS_FULL_RUN) {
      it('time out on the server if they hang beyond maxHold', async () => {
        const gate = new Gate();
        const allStarted = new Gate();
        let startedCount = 0;
        const hang: Scenario = (shop, client, id) =>
          shop.outer(async () => {
            await client.write(id, 1);
            if (++startedCount === clientCount) allStarted.open();
            await Promise.all(PARTS.map((index) => shop.part(index, () => gate.pass())));
          });
        const running = runAll(hang, { maxHold: '3s', strict: { allow: ['fencing-overlapping-parts'] } });
        await allStarted.opened;
        // This waits until all the transactions have ended. Forty turns of half a lease would outlast the test.
        await database.query('BEGIN; LOCK TABLE nestjs_locked_fences; COMMIT');
        gate.open();
        expect([await running, await countWritten()]).toEqual([forEachClient('LockLostError'), 0]);
      }, 60_000);
    }
  });
});
