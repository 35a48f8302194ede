import { ZookeeperAdmin } from '../../../support/clients/zookeeper-admin.js';
import type { ZookeeperServer } from '../../../support/servers/zookeeper-server.js';

/** Runs `work` on a new admin connection, because a server that has lost its data does not know earlier sessions. */
export async function withAdmin<T>(
  { address }: ZookeeperServer,
  work: (admin: ZookeeperAdmin) => Promise<T>,
): Promise<T> {
  const admin = await ZookeeperAdmin.connect(address);
  try {
    return await work(admin);
  } finally {
    await admin.close();
  }
}

/** Lists the lock znodes of all keys. */
export async function listLockNodes(admin: ZookeeperAdmin): Promise<string[]> {
  return (await admin.tree('/locks')).filter((path) => path.includes('-lock-'));
}
