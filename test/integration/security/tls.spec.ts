import { execFile } from 'node:child_process';
import { chmod, chown, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { redis } from '../../../lib/backends/redis/index.js';
import { lockTableDdl, typeorm } from '../../../lib/backends/typeorm/index.js';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { freePorts } from '../../../sample-app/demos/flash-sale/free-ports.js';
import { SqlStage } from '../../support/stages/sql.stage.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { startRedis, LOCKER as REDIS_USER } from '../../support/servers/redis-server.js';
import { runNode } from '../../support/processes/run-node.js';
import { LOCKER, DATABASE } from '../../support/servers/sql-accounts.js';
import { type SqlServer, startMariadb, startPostgres } from '../../support/servers/sql-server.js';

const openssl = (args: readonly string[]): Promise<unknown> => promisify(execFile)('openssl', args);
const NOBODY = 65_534;

/** What a server shows, and proves to own. */
interface Identity {
  readonly crt: string;
  readonly key: string;
}

/** Certificates of one afternoon: an authority, servers that it vouches for under one name each, and another authority. */
class Certificates {
  private constructor(
    readonly folder: string,
    readonly ca: string,
    readonly wrongCa: string,
    readonly localhost: Identity,
    readonly elsewhere: Identity,
  ) {}

  static async make(): Promise<Certificates> {
    const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-tls-'));
    const make = async (name: string, args: readonly string[]): Promise<Identity> => {
      const [crt, key] = [join(folder, `${name}.crt`), join(folder, `${name}.key`)];
      const ownKey = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-keyout', key];
      await openssl(['req', '-x509', ...ownKey, ...args, '-out', crt, '-days', '1', '-subj', `/CN=${name}`]);
      return { crt, key };
    };
    const signed = async (name: string): Promise<Identity> => {
      const identity = await make(name, ['-CA', ca.crt, '-CAkey', ca.key, '-addext', `subjectAltName=DNS:${name}`]);
      await chmod(identity.key, 0o600);
      // Databases do not run as root, and read no key that others may read.
      if (process.getuid?.() === 0) await chown(identity.key, NOBODY, NOBODY);
      return identity;
    };
    const [ca, wrongCa] = [await make('ca', []), await make('other', [])];
    await chmod(folder, 0o755);
    return new Certificates(folder, ca.crt, wrongCa.crt, await signed('localhost'), await signed('elsewhere'));
  }
}

/** What somebody comes to who asks for a lock. */
async function locked(backend: LockBackend): Promise<unknown> {
  const locker = new Locker(backend);
  try {
    return await locker.using('order', { wait: 0 }, () => 'done');
  } catch (error) {
    return error;
  } finally {
    await locker.close();
  }
}

const REFUSED = { code: 'LOCK_BACKEND' };

describe('TLS: certificates are verified unless somebody says otherwise', () => {
  let certificates: Certificates;
  let ca: string;
  let wrongCa: string;
  beforeAll(async () => {
    certificates = await Certificates.make();
    [ca, wrongCa] = [await readFile(certificates.ca, 'utf8'), await readFile(certificates.wrongCa, 'utf8')];
  });
  afterAll(() => rm(certificates.folder, { recursive: true }));

  it('of Redis', async () => {
    const { key, crt } = certificates.localhost;
    const [port = 0] = await freePorts(1);
    const config = { 'tls-port': String(port), 'tls-cert-file': crt, 'tls-key-file': key, 'tls-auth-clients': 'no' };
    const server = await startRedis({ config });
    try {
      const over = (host: string, tls: object): LockBackend =>
        redis({ connection: { host, port, ...REDIS_USER, tls: { servername: host, ...tls } } });
      expect(await locked(over('localhost', { ca }))).toBe('done');
      expect(await locked(over('localhost', { ca: wrongCa }))).toMatchObject(REFUSED);
      expect(await locked(over('localhost', { ca, servername: 'elsewhere' }))).toMatchObject(REFUSED);
      expect(await locked(over('localhost', {}))).toMatchObject(REFUSED);
      // Of a refusal a socket tells twice: what nobody listens to ends the process, and this test.
      const many = await Promise.all(Array.from({ length: 50 }, () => locked(over('localhost', { ca: wrongCa }))));
      for (const one of many) expect(one).toMatchObject(REFUSED);
      const url = `rediss://${REDIS_USER.username}:${REDIS_USER.password}@localhost:${port}`;
      expect(await locked(await loadBackend(url))).toMatchObject(REFUSED);
    } finally {
      await server.stop();
    }
  }, 120_000);

  it('of a Redis cluster, by the names of its hosts: certificates seldom have addresses', async () => {
    const { key, crt } = certificates.localhost;
    const [port = 0] = await freePorts(1);
    const cluster = await RedisCluster.start(1, {
      ...{ 'tls-port': String(port), 'tls-cert-file': crt, 'tls-key-file': key, 'tls-auth-clients': 'no' },
      // Otherwise it would name its other port.
      ...{ 'tls-cluster': 'yes', 'tls-ca-cert-file': certificates.ca },
      ...{ 'cluster-announce-hostname': 'localhost', 'cluster-preferred-endpoint-type': 'hostname' },
    });
    try {
      const lockOnce = `
        import { openStore } from './test/support/processes/open-store.mjs';
        const store = await openStore(process.argv[1]);
        await store.ping();
        await store.close();
      `;
      const url = `rediss+cluster://${REDIS_USER.username}:${REDIS_USER.password}@localhost:${port}`;
      const run = (env: NodeJS.ProcessEnv): ReturnType<typeof runNode> =>
        runNode(['--input-type=module', '-e', lockOnce, url], { env: { ...process.env, ...env } });
      expect(await run({ NODE_EXTRA_CA_CERTS: certificates.ca })).toEqual({ code: 0, output: '' });
      expect(await run({ NODE_EXTRA_CA_CERTS: certificates.wrongCa })).toMatchObject({ code: 1 });
    } finally {
      await cluster.stop();
    }
  }, 120_000);

  it('of PostgreSQL', async () => {
    const { key, crt } = certificates.localhost;
    const server = await startPostgres({ config: { ssl: 'on', ssl_cert_file: crt, ssl_key_file: key } });
    try {
      await server.createTable(lockTableDdl('postgres'), 'nestjs_locked');
      const over = (host: string, ssl: object): LockBackend =>
        typeorm({ connection: { type: 'postgres', host, port: server.port, ...LOCKER, database: DATABASE, ssl } });
      expect(await locked(over('localhost', { ca }))).toBe('done');
      expect(await locked(over('localhost', { ca: wrongCa }))).toMatchObject(REFUSED);
      expect(await locked(over('127.0.0.1', { ca }))).toMatchObject(REFUSED);
      expect(await locked(over('localhost', {}))).toMatchObject(REFUSED);
      const url = server.url.replace('127.0.0.1', 'localhost');
      expect(await locked(await loadBackend(`${url}?sslmode=require`))).toMatchObject(REFUSED);
      expect(await locked(await loadBackend(`${url}?sslmode=no-verify`))).toBe('done');
    } finally {
      await server.stop();
    }
  }, 120_000);

  it('of PostgreSQL where it listens, by the options of the connection', async () => {
    const { key, crt } = certificates.localhost;
    const stage = await SqlStage.start('postgres', { config: { ssl: 'on', ssl_cert_file: crt, ssl_key_file: key } });
    try {
      const { port } = stage.server;
      const connection = {
        type: 'postgres',
        host: 'localhost',
        port,
        ...LOCKER,
        database: DATABASE,
        ssl: { ca },
      } as const;
      const [url] = stage.server.url.replace('127.0.0.1', 'localhost').split('?');
      const lease = await stage.locker().acquire('order', { lease: 30_000 });
      const waiting = stage.locker({ connection, listen: url }).acquire('order', { wait: 20_000 });
      let listening: Record<string, unknown>[] = [];
      await askUntil('it listens', async () => {
        listening = await stage.sql(
          `SELECT ssl FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE query LIKE 'LISTEN%'`,
        );
        return listening.length > 0;
      });
      expect(listening).toEqual([{ ssl: true }]);
      await lease.release();
      await (await waiting).release();
    } finally {
      await stage.stop();
    }
  }, 120_000);

  it('of MariaDB, and the name of its host only by those who ask for it', async () => {
    const start = async ({ key, crt }: Identity): Promise<SqlServer> => {
      const server = await startMariadb({ config: { 'ssl-cert': crt, 'ssl-key': key } });
      await server.createTable(lockTableDdl('mariadb'), 'nestjs_locked');
      return server;
    };
    const { localhost, elsewhere } = certificates;
    const [fitting, other] = [await start(localhost), await start(elsewhere)];
    const over = async ({ url }: SqlServer, query: string): Promise<unknown> =>
      locked(await loadBackend(`${url.replace('127.0.0.1', 'localhost')}?${query}`));
    const known = `ssl-ca=${certificates.ca}`;
    try {
      expect(await over(fitting, `sslmode=verify-full&${known}`)).toBe('done');
      expect(await over(other, `sslmode=verify-full&${known}`)).toMatchObject(REFUSED);
      expect(await over(other, `sslmode=require&${known}`)).toBe('done');
      expect(await over(other, `sslmode=verify-ca&${known}`)).toBe('done');
      expect(await over(fitting, `sslmode=require&ssl-ca=${certificates.wrongCa}`)).toMatchObject(REFUSED);
      expect(await over(fitting, 'sslmode=require')).toMatchObject(REFUSED);
      expect(await over(other, 'ssl-mode=REQUIRED')).toBe('done');
    } finally {
      await fitting.stop();
      await other.stop();
    }
  }, 120_000);
});
