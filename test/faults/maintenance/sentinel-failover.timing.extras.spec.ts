import * as ioredis from 'ioredis';
import { pollUntil } from '../../support/timing/poll-until.js';
import { MAX_ATTEMPTS, retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { getRequiredStall } from '../redis/sentinel/failover-stall.js';
import { SentinelFixture } from '../redis/sentinel/sentinel.fixture.js';
import { NO_VIOLATIONS } from './history.js';
import { type Outcome, runScenario, SCENARIO_TIMEOUT_MS } from './scenario.js';

const DEMOTION_TIMEOUT_MS = 60_000;

function runFailover(fixture: SentinelFixture): Promise<Outcome> {
  const [witness, , leader] = fixture.sentinels;
  return runScenario({
    backendUrl: fixture.deployment.url,
    orderIntervalMs: 50,
    operate: async (startLateInstance) => {
      const oldMaster = await fixture.deployment.master();
      // An instance asks the first Sentinel of the URL for the master.
      await fixture.switchOver(leader, witness);
      startLateInstance();
      const isReplica = async (): Promise<boolean> =>
        (await oldMaster.administer((redis) => redis.role()))[0] === 'slave';
      await pollUntil('the old master is a replica', isReplica, DEMOTION_TIMEOUT_MS);
    },
  });
}

describe('Redis with Sentinel', () => {
  it(
    'keeps every lock, and fails no call, in SENTINEL FAILOVER',
    () =>
      retryOnStall(() =>
        SentinelFixture.use(ioredis, {}, async (fixture) => {
          const { violations, failedCalls, calls, operatedAt } = await runFailover(fixture);
          expect(violations).toEqual(NO_VIOLATIONS);
          if (Object.keys(failedCalls).length === 0) return;
          const failed = calls.filter(({ error, settledAt }) => error !== undefined && settledAt > operatedAt);
          const periods = failed.map(({ calledAt, settledAt }) => ({ from: calledAt, until: settledAt }));
          throw new TimingFailure(`Calls failed: ${JSON.stringify(failedCalls)}`, getRequiredStall(periods));
        }),
      ),
    MAX_ATTEMPTS * SCENARIO_TIMEOUT_MS,
  );
});
