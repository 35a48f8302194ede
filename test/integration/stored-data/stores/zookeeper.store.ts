import { once } from 'node:events';
import zookeeper, { type Client, type Exception } from 'node-zookeeper-client';
import { ZookeeperAdmin } from '../../../support/clients/zookeeper-admin.js';
import { ZookeeperServer } from '../../../support/servers/zookeeper-server.js';
import { splitFirstWord, type Store } from './store.js';

const ROOT = '/locks';
const PROBE = '/probe';

/**
 * The first line of a dump is `zxid <number>`, because tokens come from the server's transaction counter. Each further
 * line is `<path> <data>` for a znode that is not ephemeral.
 */
export async function startZookeeperStore(): Promise<Store> {
  const server = await ZookeeperServer.start();
  const admin = await ZookeeperAdmin.connect(server.address);
  return {
    url: server.url,
    dump: () => dump(admin, server.address),
    restore: (lines) => restore(admin, lines),
    async stop() {
      await admin.close();
      await server.stop();
    },
  };
}

async function dump(admin: ZookeeperAdmin, address: string): Promise<string[]> {
  const lines = [`zxid ${await advanceZxid(admin)}`];
  const client = zookeeper.createClient(address);
  client.connect();
  await once(client, 'connected');

  try {
    for (const path of (await admin.tree(ROOT)).sort()) {
      const data = await readLastingNode(client, path);
      if (data !== undefined) lines.push(`${path} ${data}`.trimEnd());
    }
  } finally {
    client.close();
  }

  return lines;
}

/** Returns `undefined` for an ephemeral znode, and for an empty container that the server has just deleted. */
function readLastingNode(client: Client, path: string): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    client.getData(path, (error, data: Buffer | undefined, stat) => {
      if (!error) resolve(stat.ephemeralOwner.readBigInt64BE() === 0n ? (data?.toString() ?? '') : undefined);
      else if ((error as Exception).code === zookeeper.Exception.NO_NODE) resolve(undefined);
      else reject(new Error(`Cannot read the znode ${path}.`, { cause: error }));
    });
  });
}

async function restore(admin: ZookeeperAdmin, [counter = '', ...nodes]: readonly string[]): Promise<void> {
  for (const path of (await admin.tree(ROOT)).reverse()) await admin.remove(path);

  for (const [path, data] of nodes.map(splitFirstWord)) {
    await admin.createPath(path);
    await admin.write(path, data);
  }

  // A client cannot set the counter, which the server's own snapshot would restore.
  const recordedZxid = BigInt(splitFirstWord(counter)[1]);
  let zxid = 0n;
  while (zxid < recordedZxid) zxid = await advanceZxid(admin);
}

/** Makes a write, and returns its transaction ID. */
async function advanceZxid(admin: ZookeeperAdmin): Promise<bigint> {
  await admin.createPath(PROBE);
  const zxid = await admin.getCzxid(PROBE);
  await admin.remove(PROBE);
  return zxid;
}
