import { ZookeeperServer } from '../../../support/servers/zookeeper-server.js';
import { defineBackend } from './backend-kind.js';
import { withAdmin, listLockNodes } from './zookeeper-nodes.js';

/** Four ticks of the server. */
const SESSION_MS = 800;

export const zookeeperBackend = defineBackend<ZookeeperServer>({
  name: 'zookeeper',
  leaseMs: SESSION_MS,
  hasProxy: true,
  start: () => ZookeeperServer.start(),
  url: ({ url }, sessionMs) => `${url}?session=${sessionMs}ms`,
  server: (server) => server,
  residue: (server) => withAdmin(server, listLockNodes),
  disruptions: {
    F53: (server) =>
      withAdmin(server, async (admin) => {
        const paths = await listLockNodes(admin);
        for (const path of paths) await admin.remove(path);
        return paths.length;
      }),
  },
});
