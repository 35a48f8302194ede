import { ZookeeperServer } from '../../../support/servers/zookeeper-server.js';
import { defineStore } from './store-kind.js';
import { administer, lockNodes } from './zookeeper-nodes.js';

/** Four ticks of the server. */
const SESSION_MS = 800;

export const zookeeperStore = defineStore<ZookeeperServer>({
  name: 'zookeeper',
  leaseMs: SESSION_MS,
  hasWire: true,
  start: () => ZookeeperServer.start(),
  url: ({ url }, sessionMs) => `${url}?session=${sessionMs}ms`,
  server: (server) => server,
  residue: (server) => administer(server, lockNodes),
  troubles: {
    F53: (server) =>
      administer(server, async (admin) => {
        const paths = await lockNodes(admin);
        for (const path of paths) await admin.remove(path);
        return paths.length;
      }),
  },
});
