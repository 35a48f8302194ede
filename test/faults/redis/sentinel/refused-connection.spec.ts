import { pollUntil } from '../../../support/timing/poll-until.js';
import { DRIVERS, SentinelFixture } from './sentinel.fixture.js';

const TIMEOUT_MS = 120_000;

describe.each(DRIVERS)('a connection that is reset during a failover on %s', (_name, driver) => {
  it(
    'does not back off, although the pause closes each new connection',
    () =>
      SentinelFixture.use(driver, {}, async (fixture) => {
        const [leader, witness] = fixture.sentinels;
        const oldMaster = await fixture.deployment.master();
        const replica = fixture.deployment.servers.find((server) => server !== oldMaster)!;
        const attempts = new Set<number>();
        const retryStrategy = (attempt: number): number => {
          attempts.add(attempt);
          return 25;
        };
        const locker = await fixture.connect(fixture.through(fixture.sentinels, { retryStrategy }));
        await fixture.untilWatched(fixture.sentinels);

        const switched = fixture.switchOver(leader, witness);
        await pollUntil('the replica is promoted', async () => {
          return (await replica.administer((admin) => admin.info('replication'))).includes('role:master');
        });
        await oldMaster.administer((admin) => admin.call('CLIENT', 'KILL', 'TYPE', 'normal'));
        await fixture.expectLocksOn(await switched, locker);

        expect([...attempts]).toEqual([1]);
      }),
    TIMEOUT_MS,
  );
});
