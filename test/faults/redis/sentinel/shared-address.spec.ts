import * as ioredis from 'ioredis';
import { SentinelFixture } from './sentinel.fixture.js';

const TIMEOUT_MS = 120_000;

describe('a proxy that has one address for whichever server is the master', () => {
  it(
    'gets a new connection after a switch, because the existing one still leads to the old master',
    () =>
      SentinelFixture.use(ioredis, {}, async (fixture) => {
        const [leader, witness] = fixture.sentinels;
        const { servers } = fixture.deployment;
        const oldMaster = await fixture.deployment.master();
        const replica = servers.find((server) => server !== oldMaster)!;
        const { host, port, proxy } = await fixture.proxy(oldMaster);
        const natMap = Object.fromEntries(servers.map((server) => [`${server.host}:${server.port}`, { host, port }]));
        const locker = await fixture.connect(fixture.through(fixture.sentinels, { natMap }));
        await fixture.untilWatched(fixture.sentinels);

        proxy.retarget(`redis://${replica.host}:${replica.port}`);
        await fixture.expectLocksOn(await fixture.switchOver(leader, witness), locker);
      }),
    TIMEOUT_MS,
  );
});
