/*
 * Redis, PostgreSQL and MariaDB reject a certificate from a wrong or unknown authority, or for another host. The host
 * check on MariaDB requires `sslmode=verify-full`.
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { chmod, chown, mkdtemp, readFile, rm } from 'node:fs/promises';
import { type AddressInfo, connect as connectTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import { promisify } from 'node:util';
import { DataSource } from 'typeorm';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { redis } from '../../../lib/backends/redis/index.js';
import { lockTableDdl, typeorm } from '../../../lib/backends/typeorm/index.js';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { freePorts } from '../../support/free-ports.js';
import { runNode } from '../../support/processes/run-node.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { startRedis, LOCKER as REDIS_USER } from '../../support/servers/redis-server.js';
import { SentinelServer } from '../../support/servers/sentinel-server.js';
import { LOCKER, DATABASE } from '../../support/servers/sql-accounts.js';
import { type SqlServer, startMariadb, startPostgres } from '../../support/servers/sql-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { runCli } from '../../support/cli/cli-process.js';

const openssl = (args: readonly string[]): Promise<unknown> => promisify(execFile)('openssl', args);
const NOBODY_UID = 65_534;

/** The paths of a certificate and its private key. */
interface Identity {
  readonly crt: string;
  readonly key: string;
}

/** Temporary certificates: a CA, two server certificates that it signed for one host name each, and an unrelated CA. */
class Certificates {
  private constructor(
    readonly folder: string,
    readonly ca: string,
    readonly wrongCa: string,
    readonly localhost: Identity,
    readonly elsewhere: Identity,
  ) {}

  static async create(): Promise<Certificates> {
    const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-tls-'));
    const createCertificate = async (name: string, args: readonly string[]): Promise<Identity> => {
      const [crt, key] = [join(folder, `${name}.crt`), join(folder, `${name}.key`)];
      const keyArgs = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-keyout', key];
      await openssl(['req', '-x509', ...keyArgs, ...args, '-out', crt, '-days', '1', '-subj', `/CN=${name}`]);
      return { crt, key };
    };
    const createSigned = async (name: string): Promise<Identity> => {
      const identity = await createCertificate(name, [
        '-CA',
        ca.crt,
        '-CAkey',
        ca.key,
        '-addext',
        `subjectAltName=DNS:${name}`,
      ]);
      await chmod(identity.key, 0o600);
      // The databases do not run as root, and reject a key file that other users can read.
      if (process.getuid?.() === 0) await chown(identity.key, NOBODY_UID, NOBODY_UID);
      return identity;
    };
    const [ca, wrongCa] = [await createCertificate('ca', []), await createCertificate('other', [])];
    await chmod(folder, 0o755);
    return new Certificates(
      folder,
      ca.crt,
      wrongCa.crt,
      await createSigned('localhost'),
      await createSigned('elsewhere'),
    );
  }
}

/** Acquires a lock on the backend. Returns 'done', or the error. */
async function tryLock(backend: LockBackend): Promise<unknown> {
  const locker = new Locker(backend);
  try {
    return await locker.using('order', { wait: 0 }, () => 'done');
  } catch (error) {
    return error;
  } finally {
    await locker.close();
  }
}

const BACKEND_ERROR = { code: 'LOCK_BACKEND' };

describe('TLS certificates are verified unless the user opts out', () => {
  let certificates: Certificates;
  let ca: string;
  let wrongCa: string;
  beforeAll(async () => {
    certificates = await Certificates.create();
    [ca, wrongCa] = [await readFile(certificates.ca, 'utf8'), await readFile(certificates.wrongCa, 'utf8')];
  });
  afterAll(() => rm(certificates.folder, { recursive: true }));

  it('verifies a Redis server', async () => {
    const { key, crt } = certificates.localhost;
    const [port = 0] = await freePorts(1);
    const config = { 'tls-port': String(port), 'tls-cert-file': crt, 'tls-key-file': key, 'tls-auth-clients': 'no' };
    const server = await startRedis({ config });
    try {
      const connect = (host: string, tls: object): LockBackend =>
        redis({ connection: { host, port, ...REDIS_USER, tls: { servername: host, ...tls } } });
      expect(await tryLock(connect('localhost', { ca }))).toBe('done');
      expect(await tryLock(connect('localhost', { ca: wrongCa }))).toMatchObject(BACKEND_ERROR);
      expect(await tryLock(connect('localhost', { ca, servername: 'elsewhere' }))).toMatchObject(BACKEND_ERROR);
      expect(await tryLock(connect('localhost', {}))).toMatchObject(BACKEND_ERROR);
      // A socket emits two errors for a failed handshake. An unhandled one would crash the process and fail this test.
      const results = await Promise.all(
        Array.from({ length: 50 }, () => tryLock(connect('localhost', { ca: wrongCa }))),
      );
      for (const result of results) expect(result).toMatchObject(BACKEND_ERROR);
      const url = `rediss://${REDIS_USER.username}:${REDIS_USER.password}@localhost:${port}`;
      expect(await tryLock(await loadBackend(url))).toMatchObject(BACKEND_ERROR);
    } finally {
      await server.stop();
    }
  }, 120_000);

  describe('Redis behind an endpoint that ends TLS', () => {
    const credentials = `${REDIS_USER.username}:${REDIS_USER.password}`;
    const cleanups: (() => unknown)[] = [];
    afterEach(async () => {
      for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
    });

    /** Forwards connections to a local port. With `requiredName`, it closes those that send another server name. */
    async function startEndpoint(targetPort: number, requiredName?: string): Promise<number> {
      const { key, crt } = certificates.localhost;
      const endpoint = createServer({ key: await readFile(key), cert: await readFile(crt) }, (socket) => {
        if (requiredName !== undefined && socket.servername !== requiredName) socket.destroy();
        else pipeline(socket, connectTcp(targetPort, '127.0.0.1'), socket, () => socket.destroy());
      });
      await once(endpoint.listen(0, '127.0.0.1'), 'listening');
      cleanups.push(() => endpoint.close());
      return (endpoint.address() as AddressInfo).port;
    }

    it('sends the host name, by which the endpoint routes', async () => {
      const server = await startRedis();
      cleanups.push(() => server.stop());
      const port = await startEndpoint(server.port, 'localhost');
      const url = `rediss://${credentials}@localhost:${port}`;
      expect(await tryLock(redis({ connection: { host: 'localhost', port, ...REDIS_USER, tls: { ca } } }))).toBe(
        'done',
      );
      expect(await tryLock(redis({ url, connection: { tls: { ca } } }))).toBe('done');
      expect(await tryLock(redis({ url, connection: { tls: { ca: wrongCa } } }))).toMatchObject(BACKEND_ERROR);
    }, 120_000);

    it("takes a Sentinel's certificate authority and password from the `connection` next to the URL", async () => {
      const sentinelPassword = 'password-of-sentinel';
      const [server, sentinel] = await Promise.all([
        startRedis(),
        SentinelServer.start({ password: sentinelPassword }),
      ]);
      cleanups.push(() => Promise.all([sentinel.stop(), server.stop()]));
      await sentinel.watch('locks', server, 60_000);
      const url = `rediss+sentinel://${credentials}@localhost:${await startEndpoint(sentinel.port)}/locks`;
      const natMap = {
        [`${server.host}:${server.port}`]: { host: 'localhost', port: await startEndpoint(server.port) },
      };
      expect(await tryLock(redis({ url, connection: { tls: { ca }, sentinelPassword, natMap } }))).toBe('done');
    }, 120_000);
  });

  it.each(['hostname', 'ip'] as const)(
    'verifies a Redis cluster that announces its %s against the host of the URL',
    async (endpointType) => {
      const { key, crt } = certificates.localhost;
      const [port = 0] = await freePorts(1);
      const cluster = await RedisCluster.start(1, {
        ...{ 'tls-port': String(port), 'tls-cert-file': crt, 'tls-key-file': key, 'tls-auth-clients': 'no' },
        // Without `tls-cluster`, the node would announce its plaintext port.
        ...{ 'tls-cluster': 'yes', 'tls-ca-cert-file': certificates.ca, 'cluster-announce-ip': '127.0.0.1' },
        ...{ 'cluster-announce-hostname': 'localhost', 'cluster-preferred-endpoint-type': endpointType },
      });
      try {
        const lockOnce = `
        import { openBackend } from './test/support/processes/open-backend.mjs';
        const store = await openBackend(process.argv[1]);
        await store.ping();
        await store.close();
      `;
        const url = `rediss+cluster://${REDIS_USER.username}:${REDIS_USER.password}@localhost:${port}`;
        const run = (env: NodeJS.ProcessEnv): ReturnType<typeof runNode> =>
          runNode(['--input-type=module', '-e', lockOnce, url], { env: { ...process.env, ...env } });
        expect(await run({ NODE_EXTRA_CA_CERTS: certificates.ca })).toEqual({ code: 0, output: '' });
        expect(await run({ NODE_EXTRA_CA_CERTS: certificates.wrongCa })).toMatchObject({ code: 1 });
        expect(await tryLock(redis({ url, connection: { tls: { ca } } }))).toBe('done');
      } finally {
        await cluster.stop();
      }
    },
    120_000,
  );

  it('verifies a PostgreSQL server', async () => {
    const { key, crt } = certificates.localhost;
    const server = await startPostgres({ config: { ssl: 'on', ssl_cert_file: crt, ssl_key_file: key } });
    try {
      await server.createTable(lockTableDdl('postgres'), 'nestjs_locked');
      const connect = (host: string, ssl: object): LockBackend =>
        typeorm({
          dataSource: new DataSource({ type: 'postgres', host, port: server.port, ...LOCKER, database: DATABASE, ssl }),
        });
      expect(await tryLock(connect('localhost', { ca }))).toBe('done');
      expect(await tryLock(connect('localhost', { ca: wrongCa }))).toMatchObject(BACKEND_ERROR);
      expect(await tryLock(connect('127.0.0.1', { ca }))).toMatchObject(BACKEND_ERROR);
      expect(await tryLock(connect('localhost', {}))).toMatchObject(BACKEND_ERROR);
      const url = server.url.replace('127.0.0.1', 'localhost');
      expect(await tryLock(await loadBackend(`${url}?sslmode=require`))).toMatchObject(BACKEND_ERROR);
      expect(await tryLock(await loadBackend(`${url}?sslmode=no-verify`))).toBe('done');
    } finally {
      await server.stop();
    }
  }, 120_000);

  it("applies the connection's TLS options to PostgreSQL's LISTEN connection", async () => {
    const { key, crt } = certificates.localhost;
    const fixture = await SqlFixture.start('postgres', {
      config: { ssl: 'on', ssl_cert_file: crt, ssl_key_file: key },
    });
    try {
      const { port } = fixture.server;
      const connection = {
        type: 'postgres',
        host: 'localhost',
        port,
        ...LOCKER,
        database: DATABASE,
        ssl: { ca },
      } as const;
      const [url] = fixture.server.url.replace('127.0.0.1', 'localhost').split('?');
      const lease = await fixture.locker().acquire('order', { lease: 30_000 });
      const waiting = fixture
        .locker({ dataSource: new DataSource(connection), listen: url })
        .acquire('order', { wait: 20_000 });
      let listening: Record<string, unknown>[] = [];
      await pollUntil('the LISTEN connection is open', async () => {
        listening = await fixture.sql(
          `SELECT ssl FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE query LIKE 'LISTEN%'`,
        );
        return listening.length > 0;
      });
      expect(listening).toEqual([{ ssl: true }]);
      await lease.release();
      await (await waiting).release();
    } finally {
      await fixture.stop();
    }
  }, 120_000);

  it('verifies a MariaDB server, and with an own CA its host name only with `sslmode=verify-full`', async () => {
    const start = async ({ key, crt }: Identity): Promise<SqlServer> => {
      const server = await startMariadb({ config: { 'ssl-cert': crt, 'ssl-key': key } });
      await server.createTable(lockTableDdl('mariadb'), 'nestjs_locked');
      return server;
    };
    const { localhost, elsewhere } = certificates;
    const [matching, mismatched] = [await start(localhost), await start(elsewhere)];
    const connect = async ({ url }: SqlServer, query: string): Promise<unknown> =>
      tryLock(await loadBackend(`${url.replace('127.0.0.1', 'localhost')}?${query}`));
    const trustedCa = `ssl-ca=${certificates.ca}`;
    try {
      expect(await connect(matching, `sslmode=verify-full&${trustedCa}`)).toBe('done');
      expect(await connect(mismatched, `sslmode=verify-full&${trustedCa}`)).toMatchObject(BACKEND_ERROR);
      expect(await connect(mismatched, `sslmode=require&${trustedCa}`)).toBe('done');
      expect(await connect(mismatched, `sslmode=verify-ca&${trustedCa}`)).toBe('done');
      expect(await connect(matching, `sslmode=require&ssl-ca=${certificates.wrongCa}`)).toMatchObject(BACKEND_ERROR);
      expect(await connect(matching, 'sslmode=require')).toMatchObject(BACKEND_ERROR);
      expect(await connect(mismatched, 'ssl-mode=REQUIRED')).toBe('done');

      // Node.js reads its authorities at startup, so this needs a process. The test CA stands in for a public one.
      const runWithPublicCa = ({ url }: SqlServer) => {
        const target = `${url.replace('127.0.0.1', 'localhost')}?sslmode=require`;
        return runCli(['run', 'order', '--url', target, '--', 'echo', 'done'], {
          NODE_EXTRA_CA_CERTS: certificates.ca,
        });
      };
      expect(await runWithPublicCa(mismatched)).toMatchObject({ code: 69, stdout: '' });
      expect(await runWithPublicCa(matching)).toMatchObject({ code: 0, stdout: 'done\n' });
    } finally {
      await matching.stop();
      await mismatched.stop();
    }
  }, 120_000);
});
