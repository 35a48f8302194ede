import { Cluster, Redis } from 'ioredis';
import { DataSource } from 'typeorm';
import { redis, redisQuorum } from '../../../lib/backends/redis/index.js';
import { sqlite, typeorm } from '../../../lib/backends/typeorm/index.js';
import { isLockError } from '../../../lib/core/contract/errors.js';
import type { LockBackend } from '../../../lib/core/index.js';
import { freePorts } from '../../../sample-app/demos/flash-sale/free-ports.js';
import { attempt, leaksOf, type Tried } from './attempt.js';
import { SECRETS, spills } from './canary.js';
import { LogRecorder } from './log.recorder.js';
import { sqliteDriver } from '../../support/clients/sqlite-engines.js';

const [username, password] = ['somebody', SECRETS.special];
const host = '127.0.0.1';
/** No key, but what somebody believes to be one. */
const key = `-----BEGIN PRIVATE KEY-----\n${SECRETS.plain}\n-----END PRIVATE KEY-----\n`;
const secureContext = { key, passphrase: SECRETS.plain };

/** What is handed over in options instead of a URL, and never answers. */
const SOURCES: Readonly<Record<string, (port: number) => unknown>> = {
  'options of ioredis': (port) => redis({ connection: { host, port, username, password } }),
  'a key for TLS to Redis': (port) => redis({ connection: { host, port, password, tls: secureContext } }),
  'passwords of Sentinels': (port) =>
    redis({
      connection: { name: 'shop', sentinels: [{ host, port }], password, sentinelPassword: password },
    }),
  "the user's client": (port) => redis({ client: client(port) }),
  "the user's client, while redlock is replaced": (port) => redis({ client: client(port), compat: 'redlock' }),
  "the user's cluster": (port) => redis({ client: cluster(port) }),
  'a quorum of URLs': (port) =>
    redisQuorum([1, 2, 3].map((db) => ({ url: `redis://:${SECRETS.plain}@${host}:${port}/${db}` }))),
  "a quorum of the user's clients": (port) => redisQuorum([1, 2, 3].map(() => ({ client: client(port) }))),
  'a connection to PostgreSQL': (port) =>
    typeorm({ connection: { type: 'postgres', host, port, username, password, database: 'x' } }),
  'the URL of a connection': (port) =>
    typeorm({ connection: { type: 'postgres', url: `postgres://u:${SECRETS.plain}@${host}:${port}/x` } }),
  'a key for TLS to PostgreSQL': (port) =>
    typeorm({ connection: { type: 'postgres', host, port, password, database: 'x', ssl: secureContext } }),
  'a DataSource': (port) => typeorm({ dataSource: dataSource(port) }),
  'a key for TLS to MariaDB': (port) =>
    typeorm({ connection: { type: 'mariadb', host, port, password, database: 'x', ssl: { key } } }),
  'a connection that is replicated': (port) =>
    typeorm({
      connection: {
        type: 'mysql',
        replication: { master: { host, port, username, password, database: 'x' }, slaves: [{ host, port, password }] },
      },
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
  'a connection of another kind': (port) =>
    typeorm({ connection: { type: 'oracle', host, port, username, password } as never }),
  'an option that sqlite does not know': () => sqlite({ file: './x.db', password } as never),
};

const clients: (Redis | Cluster)[] = [];

function client(port: number): Redis {
  const made = new Redis({ host, port, username, password, maxRetriesPerRequest: 0, disconnectTimeout: 0 });
  clients.push(made.on('error', () => undefined));
  return made;
}

function cluster(port: number): Cluster {
  const made = new Cluster([{ host, port }], { redisOptions: { username, password } });
  clients.push(made.on('error', () => undefined));
  return made;
}

function dataSource(port: number): DataSource {
  return new DataSource({ type: 'postgres', host, port, username, password, database: 'x' });
}

describe('a credential among the options of a store', () => {
  afterAll(() => {
    for (const one of clients) one.disconnect();
  });

  it(`never shows, in ${Object.keys(SOURCES).length} ways to hand it over`, async () => {
    const [port = 0] = await freePorts(1);
    const logger = new LogRecorder();
    const tried = await Promise.all(
      Object.entries(SOURCES).map(async ([name, open]): Promise<Tried> => {
        const backend = made(() => open(port));
        return { name, seen: isLockError(backend) ? { backend } : await attempt(backend as LockBackend, logger) };
      }),
    );
    expect(tried.filter(({ seen }) => !Object.values(seen).some(isLockError)).map(({ name }) => name)).toEqual([]);
    expect(leaksOf(tried)).toEqual([]);
    expect([...logger.told, ...logger.written].flatMap((one) => spills(one))).toEqual([]);
  });
});

function made(open: () => unknown): unknown {
  try {
    return open();
  } catch (error) {
    return error;
  }
}
