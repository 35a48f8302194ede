import { MongodbReplicaSet } from '../../test/support/servers/mongodb-replica-set.js';
import { startMongodb, withMongodb } from '../../test/support/servers/mongodb-server.js';
import type { Server } from '../../test/support/servers/start-server.js';
import { recordVersion } from '../support/versions.js';

export async function withStandaloneMongodb<T>(work: (url: string) => Promise<T>): Promise<T> {
  return await withServer(await startMongodb(), work);
}

/**
 * Runs `work` with a new replica set, which confirms a majority write only after it has flushed its journal. A standalone
 * server confirms it before. The set has one member, because more would compete for the same cores and disk.
 */
export async function withReplicaSet<T>(work: (url: string) => Promise<T>): Promise<T> {
  return await withServer(await MongodbReplicaSet.start({ members: 1 }), work);
}

async function withServer<T>(server: Server, work: (url: string) => Promise<T>): Promise<T> {
  try {
    const info = await withMongodb(server.url, (client) => client.db().admin().buildInfo());
    recordVersion('MongoDB', info['version']);
    return await work(server.url);
  } finally {
    await server.stop();
  }
}
