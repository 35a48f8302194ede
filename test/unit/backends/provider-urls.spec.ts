/*
 * The URLs of the services in docs/backends/managed-services.md. Where a provider hands out only an endpoint, the URL
 * has the form of that page. The hosts and credentials are invented, and nothing connects to them.
 */
import { inspect } from 'node:util';
import { jest } from '@jest/globals';
import * as ioredis from 'ioredis';
import { MongoClient } from 'mongodb';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { createClient } from '../../../lib/backends/mongodb/mongodb.url.js';
import { parseRedisUrl } from '../../../lib/backends/redis/client/redis.url.js';
import { parseServerUrl } from '../../../lib/backends/sql/config/sql.url.js';
import { toRedisScheme } from '../../../lib/backends/redis/client/valkey.scheme.js';

const HOST = 'shop.example.invalid';
const VERIFIED = { ssl: { rejectUnauthorized: true } };

// An ioredis client connects in its constructor.
beforeAll(() => {
  jest.spyOn(ioredis.Redis.prototype, 'connect').mockResolvedValue();
  jest.spyOn(ioredis.Cluster.prototype, 'connect').mockResolvedValue();
});

afterAll(() => jest.restoreAllMocks());

describe('Redis', () => {
  const TLS = { tls: { servername: HOST } };

  it.each([
    ['ElastiCache', `rediss://app:secret@${HOST}:6379`, { ...TLS, port: 6379, username: 'app' }],
    ['Azure Managed Redis', `rediss://:c2VjcmV0=@${HOST}:10000`, { ...TLS, port: 10_000, password: 'c2VjcmV0=' }],
    ['Memorystore', `redis://:secret@${HOST}:6379`, { password: 'secret' }],
    ['Redis Cloud', `rediss://default:secret@${HOST}:16379`, { ...TLS, port: 16_379, username: 'default' }],
    ['Railway', `redis://default:secret@${HOST}:6379?family=0`, { family: 0, password: 'secret' }],
    ['Fly.io', `redis://default:secret@${HOST}`, { family: 0, port: 6379, password: 'secret' }],
    ['Aiven', `valkeys://default:secret@${HOST}:13040`, { ...TLS, port: 13_040, password: 'secret' }],
  ])('accepts the URL of %s', async (_provider, url, options) => {
    expect((await loadBackend(url)).name).toBe('redis');
    const client = parseRedisUrl(toRedisScheme(url), ioredis).create(2_000) as unknown as ioredis.Redis;
    expect(client.options).toMatchObject({ host: HOST, db: 0, ...options });
    expect('tls' in client.options).toBe('tls' in options);
  });

  it.each([
    ['ElastiCache and MemoryDB', `rediss+cluster://app:secret@${HOST}:6379`, { username: 'app', tls: {} }],
    ['Azure Managed Redis', `rediss+cluster://:c2VjcmV0=@${HOST}:10000`, { password: 'c2VjcmV0=', tls: {} }],
    ['Memorystore', `redis+cluster://${HOST}:6379`, {}],
  ])('accepts the cluster URL of %s', (_provider, url, redisOptions) => {
    const client = parseRedisUrl(url, ioredis).create(2_000) as unknown as ioredis.Cluster;
    expect(client).toMatchObject({ isCluster: true, options: { redisOptions } });
  });
});

describe('PostgreSQL and MySQL', () => {
  const POSTGRES = `postgresql://app:secret@${HOST}`;
  const MYSQL = `mysql://app:secret@${HOST}`;
  const LOGIN = { user: 'app', password: 'secret', database: 'shop' };
  const SOCKET = '/cloudsql/project:region:instance';

  it.each([
    ['RDS, Aurora and RDS Proxy', `${POSTGRES}:5432/shop?sslmode=verify-full`, { port: 5432, ...VERIFIED }],
    ['Cloud SQL', `postgres://app:secret@/shop?host=${SOCKET}`, { host: SOCKET }],
    ["Azure's PgBouncer", `${POSTGRES}:6432/shop?sslmode=require`, { port: 6432, ...VERIFIED }],
    ['Supabase', `postgres://postgres.ref:secret@${HOST}:6543/shop`, { port: 6543, user: 'postgres.ref' }],
    ['Supabase for Prisma', `${POSTGRES}:6543/shop?pgbouncer=true`, { port: 6543 }],
    ['Supabase on Vercel', `${POSTGRES}:6543/shop?sslmode=require&supa=base-pooler.x`, { port: 6543, ...VERIFIED }],
    ['Supabase for edge functions', `${POSTGRES}:6543/shop?workaround=supabase-pooler.vercel`, { port: 6543 }],
    ['Neon', `${POSTGRES}/shop?sslmode=require&channel_binding=require`, { enableChannelBinding: true, ...VERIFIED }],
    ['Neon with verification', `${POSTGRES}/shop?sslmode=verify-full&sslrootcert=system`, VERIFIED],
    ['Neon without SNI', `${POSTGRES}/shop?options=endpoint%3Dep-shop`, { options: 'endpoint=ep-shop' }],
    [
      'CockroachDB',
      `${POSTGRES}:26257/shop?sslmode=verify-full&options=--cluster=shop`,
      { port: 26_257, options: '--cluster=shop', ...VERIFIED },
    ],
    ['Aiven', `${POSTGRES}:13039/shop?sslmode=require`, { port: 13_039, ...VERIFIED }],
    ['RDS and Aurora for MySQL', `${MYSQL}:3306/shop`, { port: 3306 }],
    ['Aiven for MySQL', `${MYSQL}/shop?ssl-mode=REQUIRED`, { ssl: { rejectUnauthorized: false } }],
  ])('accepts the URL of %s', (_provider, url, options) => {
    expect(parseServerUrl(url)?.driverOptions).toEqual({ host: HOST, ...LOGIN, ...options });
    expect(parseServerUrl(url)?.backendOptions).toEqual({});
  });

  it('accepts the URLs of Cloud SQL and RDS Proxy for MySQL', () => {
    const cloudSql = parseServerUrl(`mysql://app:secret@localhost/shop?socket=${SOCKET}`);
    expect(cloudSql?.driverOptions).toEqual({ socketPath: SOCKET, ...LOGIN });
    expect(parseServerUrl(`${MYSQL}/shop?listen=false`)?.backendOptions).toEqual({ listen: false });
  });

  it.each([
    ['unix_socket', `${MYSQL}/shop?unix_socket=${SOCKET}`],
    ['unix_sock', `${POSTGRES}/shop?unix_sock=${SOCKET}/.s.PGSQL.5432`],
    ['target_session_attrs', `${POSTGRES}/shop?target_session_attrs=read-write`],
    ['ssl', `${POSTGRES}/shop?ssl=true`],
    ['sslnegotiation', `${POSTGRES}/shop?sslnegotiation=direct`],
    ['sslcrl', `${POSTGRES}/shop?sslmode=verify-full&sslcrl=revoked.pem`],
  ])('refuses `%s` by name, because ignoring it could weaken TLS or select another server', (option, url) => {
    expect(() => parseServerUrl(url)).toThrow(expect.objectContaining({ code: 'LOCK_OPTIONS', option }) as Error);
    expect(() => parseServerUrl(url)).not.toThrow(/secret/);
  });
});

describe('MongoDB', () => {
  it.each([
    ['Atlas', `mongodb+srv://app:secret@${HOST}/shop?retryWrites=true&w=majority&appName=Cluster0`],
    [
      'Cosmos DB with vCores',
      `mongodb+srv://app:secret@${HOST}/shop?tls=true&authMechanism=SCRAM-SHA-256&retrywrites=false&maxIdleTimeMS=120000`,
    ],
    [
      'Cosmos DB with request units',
      `mongodb://app:c2VjcmV0==@${HOST}:10255/shop?ssl=true&replicaSet=globaldb&retrywrites=false&appName=@app@`,
    ],
  ])('accepts the URL of %s', (_provider, url) => {
    const { options } = createClient(MongoClient, url);
    expect(options).toMatchObject({ tls: true, dbName: 'shop', credentials: { username: 'app' } });
    expect(inspect(options.srvHost ?? options.hosts)).toContain(HOST);
  });
});
