// If the server had a replica, a restore must be answered within the short pause of the holder's last ping.
import { setTimeout as sleep } from 'node:timers/promises';
import { expectRestored, REPLICATED, SHORT_PAUSE_MS, withSetup } from './restore-setup.js';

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
