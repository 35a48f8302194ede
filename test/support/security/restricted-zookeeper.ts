import { ZookeeperAdmin } from '../clients/zookeeper-admin.js';
import { ZookeeperServer } from '../servers/zookeeper-server.js';

/**
 * Starts a ZooKeeper server on which clients may not read or create nodes under `/locks`. Its ACL grants only ADMIN.
 */
export async function startRestrictedZookeeper(): Promise<ZookeeperServer> {
  const server = await ZookeeperServer.start();
  const admin = await ZookeeperAdmin.connect(server.address);
  await admin.createPath('/locks');
  await admin.setPermissions('/locks', 'a');
  await admin.close();
  return server;
}
