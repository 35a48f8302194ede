import * as ioredis from 'ioredis';
import { pollUntil } from '../../support/timing/poll-until.js';
import { MAX_ATTEMPTS, retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { SentinelFixture } from '../redis/sentinel/sentinel.fixture.js';
import { NO_VIOLATIONS } from './history.js';
import { type Outcome, runScenario, SCENARIO_TIMEOUT_MS } from './scenario.js';

/** How much longer than a failover a call can wait for Redis. */
const SPARE_MS = 250;
const DEMOTION_TIMEOUT_MS = 60_000;

function runFailover(fixture: SentinelFixture, resetStall: () => Promise<unknown>): Promise<Outcome> {
  const [witness, , leader] = fixture.sentinels;
  return runScenario({
    backendUrl: fixture.deployment.url,
    orderIntervalMs: 50,
    operate: async (startLateInstance) => {
      const oldMaster = await fixture.deployment.master();
      await resetStall();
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
      retryOnStall((resetStall) =>
        SentinelFixture.use(ioredis, {}, async (fixture) => {
          const { violations, failedCalls } = await runFailover(fixture, resetStall);
          expect(violations).toEqual(NO_VIOLATIONS);
          if (Object.keys(failedCalls).length > 0)
            throw new TimingFailure(`Calls failed: ${JSON.stringify(failedCalls)}`, { delayMs: SPARE_MS });
        }),
      ),
    MAX_ATTEMPTS * SCENARIO_TIMEOUT_MS,
  );
});
