import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import * as ioredis from 'ioredis';
import { SentinelServer } from '../../../support/servers/sentinel-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { firstInQuickRun } from '../../../support/rounds.js';
import { DRIVERS, SentinelFixture } from './sentinel.fixture.js';
import { startTlsSentinel } from './tls-sentinel.js';

const TIMEOUT_MS = 120_000;
/** Several times the delay between two attempts to subscribe. */
const SEVERAL_ATTEMPTS_MS = 1_500;

/** The rules that SECURITY.md gives for the Sentinels' user. */
const SENTINEL_PRIVILEGES = /^ACL SETUSER watcher on >… ([^`]+)/m
  .exec(readFileSync('SECURITY.md', 'utf8'))![1]!
  .trim()
  .split(/\s+/);

function untilWarned(fixture: SentinelFixture): Promise<void> {
  return pollUntil('the backend has warned', () => Promise.resolve(fixture.warnings.length > 0));
}

describe.each(firstInQuickRun(DRIVERS))('watching the Sentinels on %s', (_name, driver) => {
  const run = (test: (fixture: SentinelFixture) => Promise<void>) => (): Promise<void> =>
    SentinelFixture.use(driver, {}, test);

  it(
    "uses the Sentinels' user, password and TLS settings, and none of the master's",
    run(async (fixture) => {
      const { sentinel, address, ca } = await startTlsSentinel(fixture);
      await sentinel.call('ACL', 'SETUSER', 'watcher', 'on', '>secret', ...SENTINEL_PRIVILEGES);
      await sentinel.call('ACL', 'SETUSER', 'default', '-subscribe');
      const settings = { sentinelUsername: 'watcher', sentinelPassword: 'secret', sentinelTLS: { ca } };
      await fixture.connect(fixture.through([address], { ...settings, db: 3, updateSentinels: false }));
      await pollUntil('the user has subscribed to all channels', async () => {
        return / sub=9 .* user=watcher /.test(String(await sentinel.call('CLIENT', 'LIST')));
      });
      expect(fixture.warnings).toEqual([]);
    }),
    TIMEOUT_MS,
  );

  it(
    'follows +switch-master if an ACL allows nothing else, and warns that this is too late',
    run(async (fixture) => {
      const [leader, witness] = fixture.sentinels;
      for (const sentinel of fixture.sentinels)
        await sentinel.call('ACL', 'SETUSER', 'default', 'resetchannels', '&+switch-master', '&__sentinel__:hello');
      const locker = await fixture.connect();
      await untilWarned(fixture);
      const oldMaster = await fixture.deployment.master();
      // The Sentinels cannot demote the old master, so only the announcement can move the process.
      await oldMaster.administer((admin) => admin.acl('SETUSER', 'default', '-slaveof', '-replicaof'));
      const master = await fixture.switchOver(leader, witness);
      await pollUntil('locks are stored on the new master', async () => {
        return (await locker.using('order', () => master.administer((admin) => admin.exists('lock:order')))) === 1;
      });
      expect(await oldMaster.administer((admin) => admin.info('replication'))).toContain('role:master');
      expect(fixture.warnings).toEqual([expect.stringContaining('NOPERM for +elected-leader')]);
    }),
    TIMEOUT_MS,
  );

  it(
    'warns once if the only Sentinel gets a new password, keeps locking, and subscribes again later',
    run(async (fixture) => {
      const [sentinel] = fixture.sentinels;
      const setPassword = (password: string): Promise<unknown> =>
        sentinel.call('ACL', 'SETUSER', 'watcher', 'on', 'resetpass', `>${password}`, ...SENTINEL_PRIVILEGES);
      await setPassword('canary-secret');
      const settings = { sentinelUsername: 'watcher', sentinelPassword: 'canary-secret', updateSentinels: false };
      const locker = await fixture.connect(fixture.through([sentinel], settings));
      await fixture.untilWatched([sentinel]);
      await setPassword('another');
      await sentinel.call('CLIENT', 'KILL', 'TYPE', 'pubsub');
      await untilWarned(fixture);
      await fixture.expectLocksOn(await fixture.deployment.master(), locker);
      await setPassword('canary-secret');
      await fixture.untilWatched([sentinel]);
      expect(fixture.warnings).toEqual([expect.stringContaining(`127.0.0.1:${sentinel.port}: WRONGPASS)`)]);
      expect(fixture.warnings[0]).not.toContain('canary-secret');
    }),
    TIMEOUT_MS,
  );
});

describe('the list of watched Sentinels', () => {
  const run = (test: (fixture: SentinelFixture) => Promise<void>) => (): Promise<void> =>
    SentinelFixture.use(ioredis, {}, test);

  it(
    'follows natMap, drops a Sentinel that is gone, and adds it when it is back or a new one joins',
    run(async (fixture) => {
      const { masterName } = fixture.deployment;
      const [first, second, third] = fixture.sentinels;
      const { host, port, proxy } = await fixture.proxy(third);
      await fixture.connect(fixture.through([first], { natMap: { [`${third.host}:${third.port}`]: { host, port } } }));
      await fixture.untilWatched(fixture.sentinels);
      expect(proxy.acceptedCount).toBeGreaterThan(0);

      await third.kill();
      for (const sentinel of [first, second]) await sentinel.setDownAfter(masterName, 3_000);
      await pollUntil('the process has stopped connecting to that Sentinel', async () => {
        const before = proxy.acceptedCount;
        await pause(SEVERAL_ATTEMPTS_MS);
        return proxy.acceptedCount === before;
      });
      await third.restart('kept');
      await fixture.untilWatched([third]);

      const fourth = await SentinelServer.start();
      fixture.onEnd(() => fourth.stop());
      await fourth.watch(masterName, await fixture.deployment.master(), 30_000);
      await fixture.untilWatched([fourth]);
      expect(fixture.warnings).toEqual([]);
    }),
    TIMEOUT_MS,
  );

  it(
    'has only the given Sentinels with updateSentinels: false, and none after close()',
    run(async (fixture) => {
      const [first, ...others] = fixture.sentinels;
      const locker = await fixture.connect(fixture.through([first], { updateSentinels: false }));
      await fixture.untilWatched([first]);
      await pause(SEVERAL_ATTEMPTS_MS);
      expect(await Promise.all(others.map((sentinel) => sentinel.countSubscribers()))).toEqual([0, 0]);
      await locker.close();
      await fixture.untilWatched([first], 0);
    }),
    TIMEOUT_MS,
  );
});
