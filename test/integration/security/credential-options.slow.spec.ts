/*
 * A secret in the options of a backend never leaks. test/faults/security/credentials.spec.ts describes the search.
 */
import { Cluster, Redis } from 'ioredis';
import { DataSource } from 'typeorm';
import { redis, redisQuorum } from '../../../lib/backends/redis/index.js';
import { sqlite } from '../../../lib/backends/sql/sqlite/index.js';
import { typeorm } from '../../../lib/backends/typeorm/index.js';
import { isLockError } from '../../../lib/core/contract/errors.js';
import type { LockBackend } from '../../../lib/core/index.js';
import { sqliteDriver } from '../../support/clients/sqlite-engines.js';
import { freePorts } from '../../support/free-ports.js';
import { SECRETS, findLeaks } from '../../support/security/canary.js';
import { exerciseBackend, listLeaks, type Attempt } from '../../support/security/exercise-backend.js';
import { LogRecorder } from '../../support/security/log.recorder.js';

const [username, password] = ['alice', SECRETS.special];
const host = '127.0.0.1';
/** A malformed private key that contains the secret. */
const key = `-----BEGIN PRIVATE KEY-----\n${SECRETS.plain}\n-----END PRIVATE KEY-----\n`;
const secureContext = { key, passphrase: SECRETS.plain };

/** Backends that get their credentials through options. Each one is either unreachable or misconfigured. */
const SOURCES: Readonly<Record<string, (port: number) => unknown>> = {
  'ioredis options': (port) => redis({ connection: { host, port, username, password } }),
  'a TLS key for Redis': (port) => redis({ connection: { host, port, password, tls: secureContext } }),
  'Sentinel passwords': (port) =>
    redis({
      connection: { name: 'shop', sentinels: [{ host, port }], password, sentinelPassword: password },
    }),
  "the user's client": (port) => redis({ client: createClient(port) }),
  "the user's client, in redlock compatibility mode": (port) =>
    redis({ client: createClient(port), compat: 'redlock' }),
  "the user's cluster": (port) => redis({ client: createCluster(port) }),
  'a quorum of URLs': (port) =>
    redisQuorum([port, 1, 2].map((nodePort) => ({ url: `redis://:${SECRETS.plain}@${host}:${nodePort}` }))),
  "a quorum of the user's clients": (port) =>
    redisQuorum([port, 1, 2].map((nodePort) => ({ client: createClient(nodePort) }))),
  'a connection to PostgreSQL': (port) =>
    typeorm({ dataSource: new DataSource({ type: 'postgres', host, port, username, password, database: 'x' }) }),
  'the URL of a connection': (port) =>
    typeorm({
      dataSource: new DataSource({ type: 'postgres', url: `postgres://u:${SECRETS.plain}@${host}:${port}/x` }),
    }),
  'a TLS key for PostgreSQL': (port) =>
    typeorm({
      dataSource: new DataSource({ type: 'postgres', host, port, password, database: 'x', ssl: secureContext }),
    }),
  'the options of a DataSource in place of it': (port) =>
    typeorm({ connection: createDataSource(port).options } as never),
  'a TLS key for MariaDB': (port) =>
    typeorm({ dataSource: new DataSource({ type: 'mariadb', host, port, password, database: 'x', ssl: { key } }) }),
  'a connection with replication': (port) =>
    typeorm({
      dataSource: new DataSource({
        type: 'mysql',
        replication: { master: { host, port, username, password, database: 'x' }, slaves: [{ host, port, password }] },
      }),
    }),
  'the key of an encrypted file': () =>
    typeorm({
      dataSource: new DataSource({
        type: 'better-sqlite3',
        driver: sqliteDriver(),
        database: '/nowhere/locks.db',
        key: SECRETS.plain,
      }),
    }),
  'a connection to an unsupported database': (port) =>
    typeorm({ dataSource: { options: { type: 'oracle', host, port, username, password } } as never }),
  'an unknown sqlite() option': () => sqlite({ file: './x.db', password } as never),
};

const clients: (Redis | Cluster)[] = [];

function createClient(port: number): Redis {
  const created = new Redis({ host, port, username, password, maxRetriesPerRequest: 0, disconnectTimeout: 0 });
  clients.push(created.on('error', () => undefined));
  return created;
}

function createCluster(port: number): Cluster {
  const created = new Cluster([{ host, port }], { redisOptions: { username, password } });
  clients.push(created.on('error', () => undefined));
  return created;
}

function createDataSource(port: number): DataSource {
  return new DataSource({ type: 'postgres', host, port, username, password, database: 'x' });
}

describe('a credential in the options of a backend', () => {
  afterAll(() => {
    for (const client of clients) client.disconnect();
  });

  it(`is never exposed, in any of ${Object.keys(SOURCES).length} configurations`, async () => {
    const [port = 0] = await freePorts(1);
    const logger = new LogRecorder();
    const attempts = await Promise.all(
      Object.entries(SOURCES).map(async ([name, createBackend]): Promise<Attempt> => {
        const backend = getResultOrError(() => createBackend(port));
        return {
          name,
          observations: isLockError(backend) ? { backend } : await exerciseBackend(backend as LockBackend, logger),
        };
      }),
    );
    expect(
      attempts.filter(({ observations }) => !Object.values(observations).some(isLockError)).map(({ name }) => name),
    ).toEqual([]);
    expect(listLeaks(attempts)).toEqual([]);
    expect([...logger.messages, ...logger.written].flatMap((entry) => findLeaks(entry))).toEqual([]);
  });
});

function getResultOrError(createBackend: () => unknown): unknown {
  try {
    return createBackend();
  } catch (error) {
    return error;
  }
}
