import type { RedisProgram, RedisServer } from '../../../support/servers/redis-server.js';
import { downloadValkey } from '../../../support/servers/valkey.js';
import { retryOnStall } from '../../../support/timing/retry-on-stall.js';
import { DRIVERS, SentinelFixture } from './sentinel.fixture.js';
import { expectSafeFailover } from './traffic.js';

const TIMEOUT_MS = 120_000;

describe.each(DRIVERS)('SENTINEL FAILOVER on Valkey 9 and %s', (_name, driver) => {
  let program: RedisProgram;
  beforeAll(async () => {
    program = await downloadValkey();
  }, 300_000);

  const run = (test: (fixture: SentinelFixture) => Promise<void>) => (): Promise<void> =>
    retryOnStall(() => SentinelFixture.use(driver, { program }, test));

  it.each([
    ['by default', []],
    ['with COORDINATED', ['COORDINATED']],
  ])(
    'is safe %s',
    (_how, args) =>
      run(async (fixture) => {
        const [leader, witness] = fixture.sentinels;
        const locker = await fixture.connect();
        await fixture.untilWatched(fixture.sentinels);
        await expectSafeFailover(locker, () => fixture.switchOver(leader, witness, ...args));
      })(),
    TIMEOUT_MS,
  );

  it(
    "is safe with COORDINATED and the user's client",
    run(async (fixture) => {
      const [leader, witness] = fixture.sentinels;
      const locker = await fixture.connect({ client: fixture.createClient() });
      const failOver = (): Promise<RedisServer> => fixture.switchOver(leader, witness, 'COORDINATED');
      await expectSafeFailover(locker, failOver, { mayFailCalls: true });
    }),
    TIMEOUT_MS,
  );
});
