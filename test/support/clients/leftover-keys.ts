import type { RedisServer } from '../servers/redis-server.js';

/** Lists all keys on the server except the token floors and the heartbeats with their pages, which are kept on purpose. */
export function listLeftoverKeys(server: RedisServer): Promise<string[]> {
  return server.administer(async (admin) => {
    const keys = await admin.keys('*');
    return keys.filter(
      (key) => !key.startsWith('nestjs-locked:floor') && !/nestjs-locked#(heartbeat|page\.)/.test(key),
    );
  });
}
