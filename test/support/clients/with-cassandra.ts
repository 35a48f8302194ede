import driver, { type Client, type ClientOptions } from 'cassandra-driver';

/** The keyspace in the path of a `cassandra://` URL. */
export const keyspaceOf = (url: string): string => new URL(url).pathname.slice(1);

/** Creates a driver client for a `cassandra://` URL with one host. The caller must shut it down. */
export function createCassandraClient(url: string, options: ClientOptions = {}): Client {
  const { hostname, port, username, password } = new URL(url);
  return new driver.Client({
    contactPoints: [hostname],
    protocolOptions: { port: Number(port || 9042) },
    policies: { loadBalancing: new driver.policies.loadBalancing.RoundRobinPolicy() },
    ...(username && {
      credentials: { username: decodeURIComponent(username), password: decodeURIComponent(password) },
    }),
    ...(keyspaceOf(url) && { keyspace: keyspaceOf(url) }),
    ...options,
  });
}

/** Runs `work` with a temporary client. */
export async function withCassandra<T>(url: string, work: (client: Client) => Promise<T>): Promise<T> {
  const client = createCassandraClient(url);
  try {
    return await work(client);
  } finally {
    await client.shutdown();
  }
}

export async function createKeyspace(client: Client, name: string, replicas: number): Promise<void> {
  const replication = `{'class': 'NetworkTopologyStrategy', 'replication_factor': ${replicas}}`;
  await client.execute(`CREATE KEYSPACE IF NOT EXISTS ${name} WITH replication = ${replication}`);
}
