import * as ioredis from 'ioredis';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { SentinelFixture } from './sentinel.fixture.js';

const TIMEOUT_MS = 120_000;
const OTHER_MASTERS = 20;

describe('the other masters of a Sentinel', () => {
  it(
    'cause no connections when they go down',
    () =>
      SentinelFixture.use(ioredis, {}, async (fixture) => {
        const [sentinel] = fixture.sentinels;
        const unreachable = await fixture.proxy(sentinel);
        unreachable.proxy.refuse();
        const { host, port, proxy } = await fixture.proxy(sentinel);
        const natMap = { [`${sentinel.host}:${sentinel.port}`]: { host, port } };
        const locker = await fixture.connect(fixture.through([{ host, port }], { natMap }));
        await fixture.untilWatched(fixture.sentinels);
        const connectionsBefore = proxy.acceptedCount;

        const names = Array.from({ length: OTHER_MASTERS }, (_, index) => `other-${index}`);
        for (const name of names) await sentinel.watch(name, unreachable, 100);
        await pollUntil('the last master is down', async () => {
          return (await sentinel.reports(names.at(-1)!)).master['flags']?.includes('s_down') === true;
        });
        await locker.ping();
        // The periodic check of the subscription opens connections too.
        expect(proxy.acceptedCount - connectionsBefore).toBeLessThan(OTHER_MASTERS / 2);
      }),
    TIMEOUT_MS,
  );
});
