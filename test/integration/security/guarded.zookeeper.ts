import { ZookeeperAdmin } from '../../support/clients/zookeeper-admin.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';

/** A ZooKeeper whose nodes nobody but its administrator may touch. */
export async function startGuardedZookeeper(): Promise<ZookeeperServer> {
  const server = await ZookeeperServer.start();
  const admin = await ZookeeperAdmin.connect(server.address);
  await admin.make('/locks');
  await admin.allow('/locks', 'a');
  await admin.close();
  return server;
}
