import type { RedisClient } from '../../backends/redis/client/redis.client.js';
import type { ServerInfo } from '../../backends/redis/protocol/server-info.js';
import { createFinding, type Finding } from '../doctor/finding.js';
import type { Engine } from './engine.js';

export const redisEngine: Engine = {
  flags: ['prefix'],
  warnings: { eviction: /may evict locks/, clock: /clock differs/ },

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
  const { ServerInfo } = await import('../../backends/redis/protocol/server-info.js');
  const info = new ServerInfo(String(await master.call('info')));
  // Most users may not run CONFIG. The finding then says that the value is unknown.
  const reply = await master.call('config', 'get', 'appendfsync').catch(() => []);
  const fsync = Array.isArray(reply) ? (reply[1] as string | undefined) : undefined;
  return [checkEviction(info), checkDurability(info.get('aof_enabled'), fsync)];
}

function checkEviction(info: ServerInfo): Finding {
  if (info.isServerless) {
    const detail = 'The server looks like ElastiCache Serverless, which evicts locks at its storage limit.';
    const fix = 'Use another server for locks. To move the locks, stop the old processes first.';
    return createFinding('eviction', 'failed', detail, fix);
  }

  const [policy, limit] = [info.get('maxmemory_policy'), info.get('maxmemory')];
  const fix =
    'Set maxmemory-policy to noeviction, or use another server for locks. ' +
    'To move the locks, stop the old processes first.';
  if (policy === '') return createFinding('eviction', 'unknown', 'The server does not report its policy.', fix);
  if (policy === 'noeviction') return createFinding('eviction', 'ok', 'maxmemory-policy is noeviction.');
  if (limit === '0') return createFinding('eviction', 'ok', 'There is no memory limit, so Redis evicts nothing.');
  return createFinding('eviction', 'failed', `maxmemory-policy is ${policy}, so Redis may evict a held lock.`, fix);
}

function checkDurability(isAppendOnly: string, fsync: string | undefined): Finding {
  const fix = 'Set appendonly to yes and appendfsync to always, or protect your writes with fencing tokens.';
  const finding = (status: Finding['status'], detail: string): Finding =>
    createFinding('durability', status, detail, status === 'ok' ? undefined : fix);
  if (isAppendOnly === '') return finding('unknown', 'The server does not report its persistence.');

  if (isAppendOnly !== '1') {
    return finding('warning', 'appendonly is off, so a restart loses held locks and job records.');
  }

  if (fsync === undefined) return finding('unknown', 'appendonly is on, but this user cannot read appendfsync.');
  if (fsync === 'always') return finding('ok', 'appendonly is on, and appendfsync is always.');
  return finding('warning', `appendfsync is ${fsync}, so a power failure can lose the latest grants.`);
}
