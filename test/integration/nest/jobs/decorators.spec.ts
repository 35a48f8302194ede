import { AsyncLocalStorage } from 'node:async_hooks';
import { CreateRequestContext } from '@mikro-orm/decorators/legacy';
import { MikroORM } from '@mikro-orm/postgresql';
import { Cron, Interval } from '@nestjs/schedule';
import { Locked, LockService } from 'nestjs-locked';
import { formatTime, HOUR, SECOND, sleep, useFleet } from './fleet.js';

const fleet = useFleet();
const nightly = (): MethodDecorator => Cron('0 3 * * *', { timeZone: 'UTC' });

/** Imitates the decorator of another package, such as `@SentryCron` or `@UseCls`. */
const Around =
  (around: (call: () => unknown) => unknown): MethodDecorator =>
  (_target, _property, descriptor) => {
    const method = descriptor.value as () => unknown;
    descriptor.value = function (this: unknown): unknown {
      return around(() => method.call(this));
    } as never;
  };

describe('a job whose runs take longer than its interval', () => {
  async function runFourTimes(job: new () => object): Promise<void> {
    await fleet.start([job]);
    await fleet.advance(8 * SECOND);
    await Promise.all([fleet.stop(), fleet.advance(3 * SECOND)]);
  }

  it('runs each tick in the async context of that tick', async () => {
    const calledAt = new AsyncLocalStorage<Date>();
    const contexts: unknown[] = [];
    class Report {
      @Interval(SECOND)
      @Around((call) => calledAt.run(new Date(), call))
      @Locked('report', { once: 'tick' })
      async write(): Promise<void> {
        fleet.recordRun();
        contexts.push(formatTime(calledAt.getStore()));
        await sleep(2_200);
      }
    }
    await runFourTimes(Report);
    expect(contexts).toHaveLength(4);
    expect(contexts).toEqual(fleet.runs);
  });

  it("gets a new EntityManager for each run from MikroORM's @CreateRequestContext()", async () => {
    const orm = new MikroORM({ dbName: 'unused', discovery: { warnWhenNoEntities: false } });
    const managers = new Set<unknown>();
    class Billing {
      @Interval(SECOND)
      @CreateRequestContext(() => orm)
      @Locked('billing', { once: 'tick' })
      async bill(): Promise<void> {
        managers.add(orm.em.getContext());
        await sleep(2_200);
      }
    }
    await runFourTimes(Billing);
    expect(managers.size).toBe(4);
  });
});

describe('a cron monitor', () => {
  let checkIns: string[];
  beforeEach(() => void (checkIns = []));

  const Monitor = (position: string): MethodDecorator =>
    Around(async (call) => {
      await call();
      checkIns.push(position);
    });

  class Report {
    @nightly()
    @Monitor('above')
    @Locked('report', { once: 'tick' })
    @Monitor('below')
    async write(): Promise<void> {}
  }

  it('hears nothing from instances that start without a tick to run', async () => {
    await fleet.start([Report]);
    await fleet.start([Report]);
    expect(formatTime((await fleet.status()).nextDue)).toBe('05T03:00:00');
    expect(checkIns).toEqual([]);
  });

  it('hears of an unfinished tick that an instance takes over at startup', async () => {
    const tick = '2026-05-04T03:00:00Z';
    const record = { settled: '2026-05-03T03:00:00Z', run: { id: 'dead', tick, since: tick, attempt: 1 } };
    await fleet.backend.marks!.replace('report', undefined, JSON.stringify(record));
    await fleet.start([Report]);
    expect(checkIns).toEqual(['below', 'above']);
  });

  it('hears of a tick once if it is below @Locked, and from every instance if it is above', async () => {
    await fleet.start([Report]);
    await fleet.start([Report]);
    await fleet.advance(HOUR + SECOND);
    expect(checkIns).toEqual(['below', 'above', 'above']);
  });
});

describe('a command that starts the application without jobs', () => {
  it.each([
    ['@Cron', nightly()],
    ['@Interval', Interval(HOUR)],
  ])('does not catch up a missed tick of %s, but can run the job itself', async (_name, timer) => {
    await fleet.storeOldRecord();
    const options = { cronJobs: false, intervals: false, timeouts: false };
    const app = await fleet.start([fleet.defineJob(timer, { catchUp: '24h' })], options);
    expect(fleet.runs).toEqual([]);
    await app.get(LockService).runJob('report');
    expect(fleet.runs).toHaveLength(1);
  });
});
