import type { Redis } from 'ioredis';
import { addInterceptor } from '../../../core/util/intercept.js';
import type { ServerAddress } from './server.address.js';

/**
 * Makes a client connect to a known master without asking a Sentinel. Waiting for a hung Sentinel, after a failover has
 * already held the calls back, would make them time out.
 *
 * ioredis has no public way to do this, so safety never depends on it: a connector without this method, such as a
 * custom one, asks the Sentinels in turn, and `FailoverGate` checks the result either way.
 *
 * @param getMaster returns `undefined` if a Sentinel must be asked
 */
export function addMasterShortcut(client: Redis, getMaster: () => ServerAddress | undefined): void {
  const { connector } = client as unknown as { connector?: object };
  if (!connector) return;
  addInterceptor(connector, 'resolveMaster', (args, proceed) => {
    const master = getMaster();
    // A copy, because ioredis adds the TLS options to it.
    return master ? Promise.resolve({ ...master }) : proceed(...args);
  });
}
