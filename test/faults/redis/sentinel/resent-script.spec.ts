import { pollUntil } from '../../../support/timing/poll-until.js';
import { DRIVERS, SentinelFixture } from './sentinel.fixture.js';

const TIMEOUT_MS = 120_000;

describe.each(DRIVERS)('a script whose connection is reset during a failover on %s', (_name, driver) => {
  it(
    'is not resent to the old master',
    () =>
      SentinelFixture.use(driver, {}, async (fixture) => {
        const [leader, witness] = fixture.sentinels;
        const oldMaster = await fixture.deployment.master();
        const replica = fixture.deployment.servers.find((server) => server !== oldMaster)!;
        const { host, port, proxy } = await fixture.proxy(oldMaster);
        const natMap = { [`${oldMaster.host}:${oldMaster.port}`]: { host, port } };
        const locker = await fixture.connect(fixture.through(fixture.sentinels, { natMap }));
        await fixture.untilWatched(fixture.sentinels);
        await fixture.untilReportsAreOld(leader);

        proxy.freeze();
        const acquired = locker.acquire('order');
        const switched = fixture.switchOver(leader, witness);
        await pollUntil('the replica is promoted', async () => {
          return (await replica.administer((admin) => admin.info('replication'))).includes('role:master');
        });
        proxy.cut();
        await Promise.all([acquired, switched]);

        expect(await oldMaster.administer((admin) => admin.exists('lock:order'))).toBe(0);
        expect(await replica.administer((admin) => admin.exists('lock:order'))).toBe(1);
      }),
    TIMEOUT_MS,
  );
});
