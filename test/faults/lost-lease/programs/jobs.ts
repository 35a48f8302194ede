// The shapes of cron-jobs.md, one-time-tasks.md and leader-election.md.
import { Injectable, type Type } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Locked } from 'nestjs-locked';
import type pg from 'pg';
import { track } from '../run.js';
import { MAX_IDS, type Program, type Result } from './program.js';
import { findMissingWrite, listShapes, readNames, resetLists, Shape, Shapes, Shop } from './shape.js';

const NO_MAX_HOLD = { maxHold: "It has no such option, and the module's does not apply." };

@Injectable()
class Tasks extends Shapes {
  @Shape('inner methods in once()', { immuneTo: NO_MAX_HOLD })
  async once(id: number, name: string) {
    const hasRun = await this.locks.once(`item:${id}`, () => this.shop.sellInSteps(id, name).then(() => true));
    // In the dry run, the task is done when the rival starts.
    if (!hasRun) await this.shop.sell(id, name);
  }

  @Shape('inner methods in a leader', { immuneTo: NO_MAX_HOLD })
  async lead(id: number, name: string) {
    const stop = new AbortController();
    let term: Promise<void> | undefined;
    const work = () => (term = this.shop.sellInSteps(id, name).finally(() => stop.abort()));
    await this.locks.lead(`item:${id}`, { signal: stop.signal }, work);
    await term;
  }
}

/** As under "One job per tenant", the application has an instance for each ID. */
abstract class TenantJob {
  constructor(
    readonly id: number,
    protected readonly shop: Shop,
  ) {}

  abstract run(): Promise<void>;
}

const YEARLY = '0 0 1 1 *';

function getKey(this: TenantJob): string {
  return `item:${this.id}`;
}

class JobInSteps extends TenantJob {
  @Cron(YEARLY)
  @Locked(getKey, { once: 'tick' })
  async run() {
    await track(this.shop.sellInSteps(this.id, 'tick'));
  }
}

class ExactlyOnceJob extends TenantJob {
  @Cron(YEARLY)
  @Locked(getKey, { once: 'tick', transaction: true })
  async run() {
    await track(this.shop.sell(this.id, 'tick'));
  }
}

/** Both applications run the job's most recent tick, so the rival takes it over. The rival then makes a sale of its own. */
function createJobProgram(title: string, job: Type<TenantJob>, maxWrites: number): Program {
  const jobs = Array.from({ length: MAX_IDS }, (_, id) => ({
    provide: `job ${id}`,
    inject: [Shop],
    useFactory: (shop: Shop) => new job(id, shop),
  }));
  return {
    title,
    module: { imports: [ScheduleModule.forRoot({ cronJobs: false })], providers: [Shop, ...jobs] },
    reset: resetLists,
    async call(app, id, role) {
      await app.get<TenantJob>(`job ${id}`).run();
      if (role === 'rival') await app.get(Shop).sell(id, role);
    },
    findDamage: async (database, result) =>
      (await findMissingWrite(database, result, ['rival'])) ?? (await checkTick(database, result, maxWrites)),
  };
}

async function checkTick(database: pg.Pool, { id, loss }: Result, maxWrites: number): Promise<string | undefined> {
  const writes = (await readNames(database, `item:${id}`)).filter((name) => name === 'tick').length;
  // A revoked tick is not repeated.
  const minWrites = loss === 'a revoke' ? 0 : 1;
  return writes < minWrites || writes > maxWrites ? `the tick has written ${writes} times` : undefined;
}

export const JOBS = [
  ...listShapes(Tasks),
  createJobProgram('inner methods in a cron job', JobInSteps, 2),
  createJobProgram('a cron job that commits exactly once', ExactlyOnceJob, 1),
];
