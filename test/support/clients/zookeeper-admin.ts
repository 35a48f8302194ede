import { once } from 'node:events';
import zookeeper, { type ACL, type Client, type Stat } from 'node-zookeeper-client';

const SESSION_MS = 10_000;

interface AclEntry {
  readonly id: { readonly scheme: string; readonly id: string };
  readonly permission: number;
}

/** A third-party ZooKeeper client, for reading and changing znodes independently of the backend under test. */
export class ZookeeperAdmin {
  private constructor(private readonly client: Client) {}

  static async connect(address: string, credentials?: string): Promise<ZookeeperAdmin> {
    const client = zookeeper.createClient(address, { sessionTimeout: SESSION_MS });
    const connected = once(client, 'connected');
    client.connect();
    await connected;
    if (credentials !== undefined) client.addAuthInfo('digest', Buffer.from(credentials));
    return new ZookeeperAdmin(client);
  }

  /** Returns the names of a node's children, or an empty list if the node does not exist. */
  async children(path: string): Promise<string[]> {
    return (await request<string[]>((callback) => this.client.getChildren(path, callback))) ?? [];
  }

  /** Counts a node's children. Needs no permission on the node. */
  async childCount(path: string): Promise<number> {
    const stat = await request<Stat>((callback) => this.client.exists(path, callback));
    return stat?.numChildren ?? 0;
  }

  /** Returns the paths of all descendants of a node. */
  async tree(path: string): Promise<string[]> {
    const paths = (await this.children(path)).map((name) => `${path === '/' ? '' : path}/${name}`);
    return [...paths, ...(await Promise.all(paths.map((child) => this.tree(child)))).flat()];
  }

  async createPath(path: string): Promise<void> {
    await request<string>((callback) => this.client.mkdirp(path, callback));
  }

  /** @param permissions what `world:anyone` may do from now on: any subset of `rwcda` */
  async setPermissions(path: string, permissions: string): Promise<void> {
    const permission = Array.from(permissions).reduce((sum, letter) => sum | (1 << 'rwcda'.indexOf(letter)), 0);
    const acl = [new zookeeper.ACL(permission, new zookeeper.Id('world', 'anyone'))];
    await request<unknown>((callback) => this.client.setACL(path, acl, callback));
  }

  /** Creates an ephemeral sequential node, which is deleted when this client's session ends. */
  async createEphemeralSequential(path: string): Promise<string | undefined> {
    const { EPHEMERAL_SEQUENTIAL } = zookeeper.CreateMode;
    return await request<string>((callback) =>
      this.client.create(path, Buffer.alloc(0), EPHEMERAL_SEQUENTIAL, callback),
    );
  }

  async write(path: string, text: string): Promise<void> {
    await request<unknown>((callback) => this.client.setData(path, Buffer.from(text), -1, callback));
  }

  async remove(path: string): Promise<void> {
    await request<undefined>((callback) => this.client.remove(path, -1, (error) => callback(error, undefined)));
  }

  /** Returns the ID of the transaction that created the node, or 0 if the node does not exist. */
  async getCzxid(path: string): Promise<bigint> {
    const stat = await request<Stat>((callback) => this.client.exists(path, callback));
    return stat?.czxid.readBigInt64BE() ?? 0n;
  }

  /** Returns the node's ACL entries as `scheme:id permissions`. */
  async getAcl(path: string): Promise<string[]> {
    const acl = await request<ACL[]>((callback) => this.client.getACL(path, callback));
    // The package's typings do not declare these fields.
    return ((acl ?? []) as unknown as readonly AclEntry[]).map(
      ({ id, permission }) => `${id.scheme}:${id.id} ${permission}`,
    );
  }

  async close(): Promise<void> {
    const disconnected = once(this.client, 'disconnected');
    this.client.close();
    await disconnected;
  }
}

/** Promisifies a request. Resolves with `undefined` if the node does not exist. */
function request<T>(send: (callback: (error: unknown, value: T) => void) => void): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    send((error, value) => {
      if (!error) resolve(value);
      else if ((error as { code?: number }).code === zookeeper.Exception.NO_NODE) resolve(undefined);
      else reject(new Error('The ZooKeeper request failed.', { cause: error }));
    });
  });
}
