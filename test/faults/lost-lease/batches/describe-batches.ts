/*
 * Four calls of a method with `batch` share a run, which fails on a bad item, and the holder repeats the first half. This
 * loses the lease at each step of both runs, in each way, while a rival in a second application sells on the same key.
 * audit.ts has the rules. The locks are in PostgreSQL.
 */
import { lockTableDdl, markTableDdl } from 'nestjs-locked/postgres';
import pg from 'pg';
import type { Subject, TestClient, TestDatabase } from '../../../support/fencing/rules/rule.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { oneInQuickRun } from '../../../support/rounds.js';
import { type SqlServer, startPostgres } from '../../../support/servers/sql-server.js';
import { Application } from '../application.js';
import { JumpingClock } from '../jumping-clock.js';
import { LOSSES, type LossName } from '../losses.js';
import { BatchExperiment, MAX_STEPS, type Setup } from './batch-experiment.js';
import { CLIENT, Counter } from './counter.js';

const TIMEOUT_MS = 120_000;

const CASES = (['keep waiting', 'time out'] as const).flatMap((waiters) =>
  (Object.keys(LOSSES) as LossName[]).map((loss) => ({ loss, waiters })),
);

interface Suite<Database extends TestDatabase> extends Pick<Setup, 'watchBlocked'> {
  readonly data: Database;
  /** The first one is also the client of each rival. */
  listClients(database: Database): Subject[];
  /** Returns the URL with which a client stays behind the proxy, and sends the text of each statement. */
  adaptUrl(url: string, client: string): string;
}

/** Call this in a `describe` block inside that of the database, so that the clients close before it stops. */
export function describeBatches<Database extends TestDatabase>(suite: Suite<Database>): void {
  const { data, listClients, adaptUrl, watchBlocked } = suite;
  const names = listClients(data).map(({ name }) => name);
  const clock = new JumpingClock();
  let server: SqlServer;
  let database: pg.Pool;
  let proxy: TcpProxy;
  /** Ends the rival's connections, which a pool may still be closing when the server stops. */
  let rivalProxy: TcpProxy;
  let rivalClient: TestClient;
  let rival: Application;

  function open(index: number, { url }: TcpProxy, poolSize: number): Promise<TestClient> {
    return listClients({ ...data, url: adaptUrl(url, names[index]!) })[index]!.open(poolSize);
  }

  function start(client: TestClient): Promise<Application> {
    const { options = {}, providers = [] } = client.module;
    const module = { providers: [Counter, { provide: CLIENT, useValue: client }, ...providers] };
    return Application.startModule(server.adminUrl, options, { module });
  }

  beforeAll(async () => {
    server = await startPostgres();
    database = new pg.Pool({ connectionString: server.adminUrl, max: 2 });
    await database.query(`${lockTableDdl('postgres')}; ${markTableDdl('postgres')}`);
    proxy = await TcpProxy.start(data.url, { imitatesDirect: true });
    rivalProxy = await TcpProxy.start(data.url, { imitatesDirect: true });
    rivalClient = await open(0, rivalProxy, MAX_STEPS);
    rival = await start(rivalClient);
  }, TIMEOUT_MS);

  afterAll(async () => {
    await rival.close();
    await Promise.all([rivalClient.close(), database.end()]);
    await Promise.all([proxy.close(), rivalProxy.close()]);
    await server.stop();
  });

  describe.each(names)('with %s', (name) => {
    const index = names.indexOf(name);
    let client: TestClient;
    let holder: Application | undefined;

    beforeAll(async () => {
      // A paused holder and its second half each need a connection.
      client = await open(index, proxy, 2 * MAX_STEPS);
    }, TIMEOUT_MS);
    afterEach(() => holder?.close());
    afterAll(() => client.close());

    it.each(oneInQuickRun(index, CASES))(
      'account for every call after $loss at any step, with waiters that $waiters',
      async ({ loss, waiters }) => {
        holder = await start(client);
        const canPauseRollback = !/Knex|MikroORM/.test(name);
        const setup = { canPauseRollback, holder, rival, rivalClient, proxy, data, database, clock, watchBlocked };
        const experiment = new BatchExperiment(setup, waiters === 'time out');
        expect(await experiment.loseAtEachStep(await experiment.discoverSteps(), loss)).toEqual([]);
      },
      TIMEOUT_MS,
    );
  });
}
