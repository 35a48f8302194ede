// If the server had a replica, a restore must be answered within the short pause of the holder's last ping.
import { setTimeout as sleep } from 'node:timers/promises';
import {
  expectRestored,
  expectShortPause,
  LONG_LEASE,
  REPLICATED,
  SHORT_PAUSE_MS,
  withSetup,
} from './restore-setup.js';

describe('a restart without the data', () => {
  it(
    'keeps a holder between two renewals, although the server had a replica',
    withSetup(async (setup) => {
      const [master, successor] = [await setup.server(REPLICATED), await setup.server()];
      await setup.replica(master);
      const network = await setup.proxy(master);
      const lease = await (await setup.locker(network)).acquire('key');
      // The grant is then too old for a restore, and no renewal is due.
      await sleep(SHORT_PAUSE_MS + 200);

      network.retarget(successor.url);
      network.cut();
      await expectRestored(successor, lease);
    }),
    90_000,
  );
});

describe('a replica that has taken over', () => {
  it(
    'causes a short pause, and gets the lock that it has missed',
    withSetup(async (setup) => {
      const master = await setup.server(REPLICATED);
      const network = await setup.proxy(master);
      const replica = await setup.replica(master);
      const locker = await setup.locker(network);
      await replica.administer((admin) => admin.replicaof('NO', 'ONE'));

      const lease = await locker.acquire('key', LONG_LEASE);
      network.retarget(replica.url);
      network.cut();
      await expectShortPause(locker);
      await expectRestored(replica, lease);
    }),
    90_000,
  );
});
