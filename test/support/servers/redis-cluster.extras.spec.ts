import { Cluster } from 'ioredis';
import type { HalfMigratedSlot } from './move-slot.js';
import { RedisCluster } from './redis-cluster.js';
import { LOCKER, type RedisServer } from './redis-server.js';
import { withRedis } from '../clients/with-redis.js';

describe('RedisCluster', () => {
  let cluster: RedisCluster;
  let client: Cluster;

  beforeAll(async () => {
    cluster = await RedisCluster.start();
    const nodes = cluster.nodes.map(({ host, port }) => ({ host, port }));
    client = new Cluster(nodes, { redisOptions: { ...LOCKER } });
  }, 300_000);

  afterAll(async () => {
    await client.quit();
    await cluster.stop();
  });

  /** Writes three lock keys to one slot. Returns the keys, the slot, its master (`from`) and another master (`to`). */
  async function populateSlot(
    tag: string,
  ): Promise<{ keys: string[]; slot: number; from: RedisServer; to: RedisServer }> {
    const keys = [1, 2, 3].map((n) => `lock:{${tag}}:${n}`);
    const slot = await cluster.getSlot(keys[0]!);
    const from = await cluster.getSlotOwner(slot);
    for (const key of keys) await client.set(key, `value of ${key}`, 'PX', 60_000);
    return { keys, slot, from, to: cluster.nodes.find((node) => node !== from)! };
  }

  /** Sends a command to one node as the locker user. Returns the reply, or the error message, such as a redirection. */
  async function callNode(node: RedisServer, ...command: [string, ...string[]]): Promise<string> {
    try {
      return String(await withRedis(node.url, (redis) => redis.call(...command)));
    } catch (error) {
      return (error as Error).message;
    }
  }

  it('distributes the slots over three masters, and serves them to the least-privileged user', async () => {
    const tags = ['a', 'b', 'c', 'd', 'e', 'f'];
    const owners = await Promise.all(tags.map(async (tag) => (await populateSlot(tag)).from));
    expect(new Set(owners)).toEqual(new Set(cluster.nodes));
    for (const node of cluster.nodes) expect(await callNode(node, 'CLUSTER', 'NODES')).toMatch('NOPERM');
  });

  it('includes all masters and the locker user in its URL', () => {
    const hosts = cluster.nodes.map(({ port }) => `127.0.0.1:${port}`).join(',');
    expect(cluster.url).toBe(`redis+cluster://${LOCKER.username}:${LOCKER.password}@${hosts}`);
  });

  it('moves a slot with its keys, and lets the test inspect the half-migrated state', async () => {
    const { keys, slot, from, to } = await populateSlot('moved');
    const [first, , third] = keys as [string, string, string];
    const observed: (HalfMigratedSlot | string)[] = [];
    await cluster.moveSlot(slot, from, to, async (half) => {
      const touch = ['EVAL', `return redis.call('EXISTS', KEYS[1])`, '2', first, third] as const;
      observed.push(half, await callNode(from, 'GET', third), await callNode(from, 'GET', first));
      observed.push(await callNode(to, 'GET', first), await callNode(from, ...touch));
    });
    expect(observed).toEqual([
      { moved: keys.slice(0, 2), left: [third] },
      `value of ${third}`,
      `ASK ${slot} ${to.host}:${to.port}`,
      `MOVED ${slot} ${from.host}:${from.port}`,
      expect.stringContaining('TRYAGAIN'),
    ]);
    expect(await cluster.getSlotOwner(slot)).toBe(to);
    for (const node of cluster.nodes.filter((other) => other !== to)) {
      expect(await callNode(node, 'GET', first)).toBe(`MOVED ${slot} ${to.host}:${to.port}`);
    }
    for (const key of keys) {
      expect(await callNode(to, 'GET', key)).toBe(`value of ${key}`);
      expect(Number(await callNode(to, 'PTTL', key))).toBeGreaterThan(0);
    }
  });

  it('also moves keys that a cluster client writes during the migration', async () => {
    const { slot, from, to } = await populateSlot('written');
    await cluster.moveSlot(slot, from, to, async () => {
      await client.set('lock:{written}:new', 'written halfway');
    });
    expect(await callNode(to, 'GET', 'lock:{written}:new')).toBe('written halfway');
  });

  it('completes the migration and rethrows if the halfway callback fails', async () => {
    const { keys, slot, from, to } = await populateSlot('failed');
    const migration = cluster.moveSlot(slot, from, to, () => Promise.reject(new Error('not as expected')));
    await expect(migration).rejects.toThrow('not as expected');
    expect(await callNode(to, 'GET', keys[2]!)).toBe(`value of ${keys[2]!}`);
  });

  it('recovers with its slots and keys after a master is killed and restarted', async () => {
    const { keys, from } = await populateSlot('killed');
    await from.kill();
    await from.restart('kept');
    await cluster.untilServing();
    expect(await client.get(keys[0]!)).toBe(`value of ${keys[0]!}`);
  });
});
