import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import * as ioredis from 'ioredis';
import { SentinelFixture } from './sentinel.fixture.js';

const TIMEOUT_MS = 120_000;

describe('a master that is not at the announced address', () => {
  it(
    'is used if a custom connector reaches it through a tunnel',
    () =>
      SentinelFixture.use(ioredis, {}, async (fixture) => {
        const [leader, witness] = fixture.sentinels;
        const tunnelPorts = new Map<number | undefined, number>();
        for (const server of fixture.deployment.servers)
          tunnelPorts.set(server.port, (await fixture.proxy(server)).port);

        class TunnelConnector extends ioredis.SentinelConnector {
          override async connect(...args: Parameters<ioredis.SentinelConnector['connect']>): Promise<Socket> {
            const direct = await super.connect(...args);
            await once(direct, 'connect');
            this.stream = connect(tunnelPorts.get(direct.remotePort)!, '127.0.0.1');
            direct.destroy();
            return this.stream;
          }
        }

        const Connector = TunnelConnector as ioredis.RedisOptions['Connector'];
        const locker = await fixture.connect(fixture.through(fixture.sentinels, { Connector }));
        await fixture.untilWatched(fixture.sentinels);
        await fixture.expectLocksOn(await fixture.switchOver(leader, witness), locker);
      }),
    TIMEOUT_MS,
  );
});
