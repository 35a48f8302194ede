import { every, lockChannels, type Locker, type RunEvent, type TickEvent } from '../../../lib/core/index.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { type FaultyBackend, never } from '../../support/core/faulty-backend.js';
import { failure, Fixture, watch } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

const HOUR = 3_600_000;
const warnings = captureWarnings();

let fixture: Fixture;
let runs: [label: string, outcome: string, hour: number, error: unknown][];
let missed: [label: string, hour: number, count: number][];
let unsubscribers: (() => void)[];

beforeEach(() => {
  fixture = new Fixture({ heartbeat: false });
  const start = fixture.clock.wall();
  const toHour = (tick: Date): number => (Number(tick) - start) / HOUR;
  [runs, missed] = [[], []];
  unsubscribers = [
    subscribeTo<RunEvent>(lockChannels.run, ({ label, outcome, tick, error }) => {
      runs.push([label, outcome, toHour(tick), error]);
    }),
    subscribeTo<TickEvent>(lockChannels.tick, ({ label, what, tick, count }) => {
      if (what === 'missed') missed.push([label, toHour(tick), count]);
    }),
  ];
});
afterEach(() => unsubscribers.forEach((unsubscribe) => unsubscribe()));

const startProcess = (): Locker => fixture.createLocker({ heartbeat: false });
const getJob = (locker = startProcess()) => locker.job('job', every(HOUR), { label: 'report' });

function ringAndCrash(): void {
  const locker = startProcess();
  void getJob(locker).ring(() => {
    Object.assign((locker.backend as FaultyBackend).always, { renew: never, release: never, replaceMark: never });
    return never();
  });
}

describe('the outcome of a run', () => {
  it.each(['ring', 'runNow'] as const)('is published once after %s()', async (method) => {
    const error = new Error('callback failed');
    await getJob()[method](() => undefined);
    await getJob().ring(() => undefined);
    await fixture.clock.advance(HOUR);
    await failure(getJob()[method](() => Promise.reject(error)));
    await getJob().ring(() => undefined);

    expect(runs).toEqual([
      ['report', 'done', 0, undefined],
      ['report', 'failed', 1, error],
    ]);
  });

  it('is published once for a tick that is given up', async () => {
    for (let i = 0; i < 5; i++) ringAndCrash();
    await fixture.clock.advance(60_000);

    expect(runs).toEqual([['report', 'givenUp', 0, expect.any(Error)]]);
    expect(warnings).toHaveLength(1);
  });

  it('is not published for `once()`', async () => {
    await startProcess().once('task', () => undefined);

    expect(runs).toEqual([]);
  });
});

describe('missed ticks', () => {
  beforeEach(async () => {
    await getJob().ring(() => undefined);
    await fixture.clock.advance(4 * HOUR);
  });

  it('are not published again by a takeover', async () => {
    ringAndCrash();
    await fixture.settle();
    const takeover = watch(getJob().ring(() => undefined));
    await fixture.clock.advance(60_000);

    expect([takeover.state, missed]).toEqual(['done', [['report', 3, 3]]]);
  });

  it('are published by a forced run that settles them', async () => {
    await getJob().runNow(() => undefined);
    await fixture.clock.advance(HOUR);
    await getJob().ring(() => undefined);

    expect(missed).toEqual([['report', 3, 3]]);
  });
});
