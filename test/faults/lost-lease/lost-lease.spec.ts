/*
 * Takes each program that the manual teaches, and makes it lose its lease at each of its steps, in each way. A rival in a
 * second application then runs, the holder resumes, and no confirmed write may be missing.
 *
 * - A dry run discovers the steps: each statement of the database client, and each `slowWork()` (see `run.ts`).
 * - The applications have the options of the README, and limits that only a jump of the clock reaches. The locks and the
 *   data are in PostgreSQL.
 * - The unsafe shapes are those that the manual warns about. They must lose a write, which shows that this spec can fail.
 *
 * A quick run gives each program half of the ways. Methods with `batch` are in `batches/`.
 *
 * To add a shape, add a method with `@Shape()` in `programs/`. To add a database client, implement `DatabaseClient`, and
 * list it in `SUITES`.
 */
import { lockTableDdl, markTableDdl } from 'nestjs-locked/postgres';
import { fenceTableDdl } from 'nestjs-locked/fencing';
import pg from 'pg';
import { allowWarnings } from '../../support/allow-warnings.js';
import { halfInQuickRun } from '../../support/rounds.js';
import { type SqlServer, startPostgres } from '../../support/servers/sql-server.js';
import { Application } from './application.js';
import { type DatabaseClient, LISTS_DDL } from './clients/database-client.js';
import { TYPEORM } from './clients/typeorm.client.js';
import { Experiment } from './experiment.js';
import { JumpingClock } from './jumping-clock.js';
import { LOSSES, type LossName } from './losses.js';
import { ENTRY_POINTS } from './programs/entry-points.js';
import { JOBS } from './programs/jobs.js';
import { NESTED_CALLS } from './programs/nested-calls.js';
import { OTHER_KEYS } from './programs/other-keys.js';
import { PAYMENT_RECIPE } from './programs/payment-recipe.js';
import { type Program, recordHistory } from './programs/program.js';
import { SAMPLE_ORDERS } from './programs/sample-orders.js';
import { TRANSACTIONS } from './programs/transactions.js';
import { TYPEORM_SHAPES } from './programs/typeorm-shapes.js';

// The holder and its rival call each job in place of their timers.
allowWarnings(/^NESTJS_LOCKED_JOB (JobInSteps|ExactlyOnceJob)\.run was called directly/);

const SHAPES = [...TRANSACTIONS, ...NESTED_CALLS, ...OTHER_KEYS, ...ENTRY_POINTS, ...JOBS];
const SUITES: [string, DatabaseClient, Program[]][] = [
  ['TypeORM', TYPEORM, [...SHAPES, ...TYPEORM_SHAPES, ...PAYMENT_RECIPE, ...SAMPLE_ORDERS]],
];

const clock = new JumpingClock();
let server: SqlServer;
let database: pg.Pool;

beforeAll(async () => {
  server = await startPostgres();
  database = new pg.Pool({ connectionString: server.adminUrl, max: 2 });
  const tables = [lockTableDdl('postgres'), markTableDdl('postgres'), fenceTableDdl('postgres'), LISTS_DDL];
  await database.query([...tables, recordHistory('list')].join(';'));
}, 120_000);

afterAll(async () => {
  await database.end();
  await server.stop();
});

describe.each(SUITES)('with %s', (_, client, programs) => {
  let rival: Application | undefined;

  afterAll(() => rival?.close());

  describe.each(programs)('$title', (program) => {
    let holder: Application | undefined;
    let experiment: Experiment;
    let steps: string[];

    beforeAll(async () => {
      holder = await Application.start(server.adminUrl, client, program, 'holder');
      if (!rival?.canRun(program)) {
        await rival?.close();
        rival = await Application.start(server.adminUrl, client, program, 'rival');
      }
      experiment = new Experiment(program, { holder, rival }, database, clock);
      steps = await experiment.discoverSteps();
    });

    afterAll(() => holder?.close());

    const applicable = (Object.keys(LOSSES) as LossName[]).filter((loss) => !program.immuneTo?.[loss]);
    const losses = halfInQuickRun(programs.indexOf(program) % 2 === 0 ? 0 : 1, applicable);
    const { losesWriteAt } = program;

    if (losesWriteAt === undefined) {
      it.each(losses)('keeps every confirmed write after %s at any step', async (loss) => {
        expect(await experiment.loseAtEachStep(steps, loss)).toEqual([]);
      });
    } else {
      it.each(losses)(`loses a write after %s ${losesWriteAt}`, async (loss) => {
        const findings = await experiment.loseAtEachStep(steps, loss);
        expect(findings).toContainEqual(expect.stringContaining(`${losesWriteAt}: the write of`));
      });
    }
  });
});
