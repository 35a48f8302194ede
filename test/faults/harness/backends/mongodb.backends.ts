import { listLiveEntries } from '../../../support/clients/mongodb-locks.js';
import { MongodbReplicaSet } from '../../../support/servers/mongodb-replica-set.js';
import { MongodbServer, withMongodb } from '../../../support/servers/mongodb-server.js';
import { defineBackend } from './backend-kind.js';

const listResidue = (url: string): Promise<string[]> =>
  withMongodb(url, (client) => listLiveEntries(client.db().collection('nestjs_locked')));

export const mongodbBackend = defineBackend<MongodbServer>({
  ...{ name: 'mongodb', leaseMs: 1_000, hasProxy: true, usesCompareAndSwap: true },
  start: () => MongodbServer.start(),
  url: ({ url }) => url,
  server: (server) => server,
  residue: ({ adminUrl }) => listResidue(adminUrl),
});

/**
 * Three members. The driver connects to the members' own addresses, so it would bypass a proxy.
 * Elections are quicker than by default, but not so quick that a busy machine causes them.
 */
export const mongodbReplicaSetBackend = defineBackend<MongodbReplicaSet>({
  ...{ name: 'mongodb', leaseMs: 2_000, hasProxy: false, isVariant: true, usesCompareAndSwap: true },
  start: () => MongodbReplicaSet.start({ electionTimeoutMs: 4_000 }),
  url: ({ url }) => url,
  residue: ({ url }) => listResidue(url),
  disruptions: {
    F44: async (replicaSet) => {
      const primary = await replicaSet.primary();
      await primary.kill();
      await replicaSet.successorOf(primary);
      await replicaSet.untilWritable();
      return async () => {
        await primary.restart('kept');
        await replicaSet.untilReady();
      };
    },
    // When the paused primary resumes, it handles the requests in its sockets before it learns that it was replaced.
    F45: async (replicaSet) => {
      const primary = await replicaSet.primary();
      primary.signal('SIGSTOP');
      await replicaSet.successorOf(primary);
      await replicaSet.untilWritable();
      return async () => {
        primary.signal('SIGCONT');
        await replicaSet.untilReady();
      };
    },
  },
});
