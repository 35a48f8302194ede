import type { RedisClient } from '../../backends/redis/client/redis.client.js';
import { createFinding, type Finding } from '../doctor/finding.js';
import type { Engine } from './engine.js';

export const redisEngine: Engine = {
  flags: ['prefix'],
  warnings: { eviction: /maxmemory-policy/, clock: /clock differs/ },

  async checkSettings({ url }) {
    const { RedisConnections } = await import('../../backends/redis/connections/redis.connections.js');
    const { parseRedisUrl } = await import('../../backends/redis/client/redis.url.js');
    const connections = new RedisConnections(parseRedisUrl(url, await import('ioredis')));

    try {
      await connections.ready();
      const masters = connections.commands.nodes?.('master') ?? [connections.commands];
      const findings = (await Promise.all(masters.map(checkMaster))).flat();
      // The masters of a cluster usually have the same settings.
      return [...new Map(findings.map((finding) => [finding.detail, finding])).values()];
    } finally {
      await connections.close();
    }
  },
};

async function checkMaster(master: RedisClient): Promise<Finding[]> {
  const info = String(await master.call('info'));
  const getField = (name: string): string | undefined => new RegExp(`^${name}:(.*?)\r?$`, 'm').exec(info)?.[1];
  // Most users may not run CONFIG. The finding then says that the value is unknown.
  const reply = await master.call('config', 'get', 'appendfsync').catch(() => []);
  const fsync = Array.isArray(reply) ? (reply[1] as string | undefined) : undefined;
  return [
    checkEviction(getField('maxmemory_policy'), getField('maxmemory')),
    checkDurability(getField('aof_enabled'), fsync),
  ];
}

function checkEviction(policy: string | undefined, limit: string | undefined): Finding {
  const fix =
    'Set maxmemory-policy to noeviction, or use another server for locks. ' +
    'To move the locks, stop the old processes first.';
  if (policy === undefined) return createFinding('eviction', 'unknown', 'The server does not report its policy.', fix);
  if (policy === 'noeviction') return createFinding('eviction', 'ok', 'maxmemory-policy is noeviction.');
  if (limit === '0') return createFinding('eviction', 'ok', 'There is no memory limit, so Redis evicts nothing.');
  return createFinding('eviction', 'failed', `maxmemory-policy is ${policy}, so Redis may evict a held lock.`, fix);
}

function checkDurability(isAppendOnly: string | undefined, fsync: string | undefined): Finding {
  const fix = 'Set appendonly to yes and appendfsync to always, or protect your writes with fencing tokens.';
  const finding = (status: Finding['status'], detail: string): Finding =>
    createFinding('durability', status, detail, status === 'ok' ? undefined : fix);
  if (isAppendOnly === undefined) return finding('unknown', 'The server does not report its persistence.');

  if (isAppendOnly !== '1') {
    return finding('warning', 'appendonly is off, so a restart loses held locks and job records.');
  }

  if (fsync === undefined) return finding('unknown', 'appendonly is on, but this user cannot read appendfsync.');
  if (fsync === 'always') return finding('ok', 'appendonly is on, and appendfsync is always.');
  return finding('warning', `appendfsync is ${fsync}, so a power failure can lose the latest grants.`);
}
