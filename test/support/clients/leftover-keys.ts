import type { RedisServer } from '../servers/redis-server.js';

/** Lists all keys on the server except the token floors and the heartbeats, which are kept on purpose. */
export function listLeftoverKeys(server: RedisServer): Promise<string[]> {
  return server.administer(async (admin) => {
    const keys = await admin.keys('*');
    return keys.filter((key) => !key.startsWith('nestjs-locked:floor') && !key.includes('nestjs-locked#heartbeat'));
  });
}
