import { ZookeeperAdmin } from '../../../support/clients/zookeeper-admin.js';
import type { ZookeeperServer } from '../../../support/servers/zookeeper-server.js';

/** Does something on a connection for this only: a server that has lost its data knows no session of before. */
export async function administer<T>(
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

/** Every lock's node, of any key. */
export async function lockNodes(admin: ZookeeperAdmin): Promise<string[]> {
  return (await admin.tree('/locks')).filter((path) => path.includes('-lock-'));
}
