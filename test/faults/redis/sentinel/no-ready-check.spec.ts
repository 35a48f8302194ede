import { DRIVERS, SentinelFixture } from './sentinel.fixture.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const TIMEOUT_MS = 120_000;

describe.each(DRIVERS)('a connection without a ready check on %s', (_name, driver) => {
  it(
    'reaches the new master after it was reset during a failover',
    () =>
      SentinelFixture.use(driver, {}, async (fixture) => {
        const [leader, witness] = fixture.sentinels;
        const oldMaster = await fixture.deployment.master();
        const replica = fixture.deployment.servers.find((server) => server !== oldMaster)!;
        const locker = await fixture.connect(fixture.through(fixture.sentinels, { enableReadyCheck: false }));
        await fixture.untilWatched(fixture.sentinels);

        const switched = fixture.switchOver(leader, witness);
        await pollUntil('the replica is promoted', async () => {
          return (await replica.administer((admin) => admin.info('replication'))).includes('role:master');
        });
        await oldMaster.administer((admin) => admin.call('CLIENT', 'KILL', 'TYPE', 'normal'));

        await fixture.expectLocksOn(await switched, locker);
      }),
    TIMEOUT_MS,
  );
});
