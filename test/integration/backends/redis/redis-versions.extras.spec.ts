// Runs on the oldest and the newest Redis that conda-forge has. The ACLs of SECURITY.md are applied word for word.
import { redis } from '../../../../lib/backends/redis/index.js';
import { ServerInfo } from '../../../../lib/backends/redis/protocol/server-info.js';
import { Locker } from '../../../../lib/core/index.js';
import { withRedis } from '../../../support/clients/with-redis.js';
import { readCodeBlocks } from '../../../support/manual.js';
import { download } from '../../../support/servers/downloads.mjs';
import { type RedisProgram, type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { SentinelServer } from '../../../support/servers/sentinel-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

/** With its folder in the name, the program is not found on the PATH. */
async function downloadRedis(name: 'redis-6.2' | 'redis-8'): Promise<RedisProgram> {
  return { program: 'bin/redis-server', packages: [], folders: [await download(name)] };
}

/** Returns the arguments of the ACL command under a heading, for a user with the password `pw`. */
async function readRecipe(heading: string): Promise<string[]> {
  const [recipe = ''] = await readCodeBlocks('SECURITY.md', heading);
  return recipe.replace('>…', '>pw').trim().split(/\s+/).slice(1);
}

describe.each(['redis-6.2', 'redis-8'] as const)('the ACLs of SECURITY.md on %s', (name) => {
  let server: RedisServer;
  let sentinel: SentinelServer;
  beforeAll(async () => {
    const program = await downloadRedis(name);
    [server, sentinel] = await Promise.all([startRedis({ program }), SentinelServer.start({ program })]);
    const recipe = await readRecipe('Redis privileges');
    await server.administer(async (admin) => {
      await admin.call('ACL', 'DELUSER', 'locker');
      await admin.call('ACL', ...recipe);
    });
  }, 600_000);
  afterAll(() => Promise.all([server.stop(), sentinel.stop()]));

  const getUrl = (): string => `redis://locker:pw@${server.host}:${String(server.port)}`;

  it('allow the startup, a handoff and the shutdown, without a denied command', async () => {
    const warnings: string[] = [];
    const open = (): Locker => new Locker(redis({ url: getUrl(), onWarning: (text) => warnings.push(text) }));
    const [holder, waiter] = [open(), open()];
    await holder.ping();
    const lease = await holder.acquire('order');
    const result = waiter.using('order', { wait: '20s' }, () => 'done');
    await pollUntil('both Lockers have subscribed', () =>
      server.administer(async (admin) => (await admin.pubsub('CHANNELS', '*:counted')).length === 2),
    );
    await lease.release();
    expect(await result).toBe('done');
    await Promise.all([holder.close(), waiter.close()]);
    expect(warnings).toEqual([]);
    // ioredis ignores the failure of CLIENT SETINFO.
    const log = (await server.administer((admin) => admin.call('ACL', 'LOG'))) as unknown[][];
    const denied = log.map((entry) => String(entry[entry.indexOf('object') + 1]));
    expect(denied.filter((command) => !/^client(\|setinfo)?$/.test(command))).toEqual([]);
  });

  it('are tested on that version', async () => {
    const info = await server.administer((admin) => admin.info('server'));
    expect(info).toContain(`${name.replace('redis-', 'redis_version:')}.`);
  });

  it('allow no other channel', async () => {
    await expect(withRedis(getUrl(), (client) => client.subscribe('orders'))).rejects.toThrow('NOPERM');
  });

  it('are accepted by a Sentinel', async () => {
    expect(await sentinel.call('ACL', ...(await readRecipe('Sentinel privileges')))).toBe('OK');
  });
});

describe('Redis 6.2 with too few replicas, which still lets scripts write', () => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await startRedis({ program: await downloadRedis('redis-6.2'), config: { 'min-replicas-to-write': '1' } });
  }, 600_000);
  afterAll(() => server.stop());

  it('passes the startup checks without a warning, and keeps no key of the probe', async () => {
    const findings: unknown[] = [];
    const backend = redis({ url: server.url, onWarning: (text) => findings.push(text) });
    await backend.ping().catch((error: unknown) => findings.push(error));
    await backend.close?.();
    expect(findings).toEqual([]);
    expect(await server.administer((admin) => admin.keys('*probe*'))).toEqual([]);
  });
});

it.each(['redis-6.2', 'redis-8'] as const)(
  'only a server that has loaded its append-only file counts as having its data on %s',
  async (name) => {
    const server = await startRedis({ program: await downloadRedis(name) });

    try {
      for (const data of ['kept', 'lost'] as const) {
        await server.administer((admin) => admin.set('key', 'value'));
        await server.restart(data);
        const info = new ServerInfo(await server.administer((admin) => admin.info()));
        expect(info.inheritsWrites).toBe(data === 'kept');
      }

      // The file of the last run is empty.
      await server.restart('kept');
      expect(new ServerInfo(await server.administer((admin) => admin.info())).inheritsWrites).toBe(false);
    } finally {
      await server.stop();
    }
  },
  600_000,
);
