import { Redis } from 'ioredis';
import { startServer } from '../../../test/support/servers/start-server.js';
import { recordVersion } from '../../support/versions.js';
import { pinServerToOtherCores } from './pin-server.js';

export interface BenchServer {
  readonly url: string;
  readonly client: Redis;
}

/** Runs `work` with a new, empty Redis server that has no persistence and no other clients. */
export async function withRedis<T>(work: (server: BenchServer) => Promise<T>): Promise<T> {
  const server = await startServer('redis', { ...process.env, LOCKED_REDIS_URL: '' });
  const client = new Redis(server.url);
  try {
    await prepareRedis(client);
    return await work({ url: server.url, client });
  } finally {
    client.disconnect();
    await server.stop();
  }
}

/** Records the version of a server, and moves it to the cores that the clients do not use. */
export async function prepareRedis(client: Redis): Promise<void> {
  recordVersion('Redis', /^redis_version:.*/m.exec(await client.info('server')));
  await pinServerToOtherCores(client);
}
