// Runs the job of the cron guide that calls a locked method for many rows, on a `pg` pool of the default size.
import { Injectable, type Type } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { Locked, LockService, memory } from 'nestjs-locked';
import { currentTransaction, pgTransactions } from 'nestjs-locked/fencing';
import { Pool } from 'pg';
import { startBank } from '../../support/fencing/bank.fixture.js';
import { readCodeBlocks } from '../../support/manual.js';
import { boot } from '../../support/nest/application.js';
import { importCode } from './import-example.js';

const CUSTOMERS = Array.from({ length: 103 }, (_, index) => index + 1);

const [job = ''] = await readCodeBlocks('docs/guides/cron-jobs.md', 'Call a locked method for many rows');
const { BillingJob } = await importCode<{ BillingJob: Type }>(`
  import { Inject } from '@nestjs/common';
  import { Cron } from '@nestjs/schedule';
  import { Locked } from 'nestjs-locked';
  export class BillingJob {
    @Inject('billing') billing;
    ${job}
  }
`);

let bank: Awaited<ReturnType<typeof startBank>>;
let pool: Pool;

beforeAll(async () => {
  bank = await startBank('postgres', {});
  pool = new Pool({ connectionString: bank.url });
}, 120_000);
afterAll(async () => {
  await pool.end();
  await bank.stop();
});

it('bills each customer once, and no call waits for a connection', async () => {
  const billed: number[] = [];
  let longestQueue = 0;

  @Injectable()
  class Billing {
    listUnbilled(): Promise<number[]> {
      return Promise.resolve(CUSTOMERS);
    }

    @Locked('customer:<id>', { transaction: true, maxHold: '30s' })
    async bill(id: number): Promise<void> {
      const isPoolFull = pool.totalCount === pool.options.max;
      if (isPoolFull) longestQueue = Math.max(longestQueue, pool.waitingCount);
      await currentTransaction(pool).query('SELECT 1');
      billed.push(id);
    }
  }

  const providers = [BillingJob, { provide: 'billing', useClass: Billing }];
  const options = { backend: memory(), transactions: pgTransactions(pool) };
  const app = await boot({ imports: [ScheduleModule.forRoot()], providers }, options);

  try {
    await app.get(LockService).runJob('billing');
  } finally {
    await app.close();
  }

  expect(billed.toSorted((a, b) => a - b)).toEqual(CUSTOMERS);
  expect(longestQueue).toBe(0);
});
