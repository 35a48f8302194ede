/* Certificates that a URL names, against real TLS servers. */
import { createPrivateKey } from 'node:crypto';
import { chmod, chown, copyFile, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { inspect } from 'node:util';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { redis, redisQuorum } from '../../../lib/backends/redis/index.js';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { CliProcess, runCli } from '../../support/cli/cli-process.js';
import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { freePorts } from '../../support/free-ports.js';
import { runNode } from '../../support/processes/run-node.js';
import { type Certificate, CertificateAuthority } from '../../support/security/certificate-authority.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { LOCKER, type RedisConfig, startRedis } from '../../support/servers/redis-server.js';
import { SentinelServer } from '../../support/servers/sentinel-server.js';
import { stopAll } from '../../support/servers/start-together.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const NOBODY_UID = 65_534;
const LOGIN = `${LOCKER.username}:${LOCKER.password}`;
const BACKEND_ERROR = { code: 'LOCK_BACKEND' };

const servers: { stop(): Promise<void> }[] = [];
let authority: CertificateAuthority;
let otherAuthority: CertificateAuthority;
/** The certificate of all servers. It names `localhost`, but not 127.0.0.1. */
let localhost: Certificate;

beforeAll(async () => {
  [authority, otherAuthority] = await Promise.all([
    CertificateAuthority.create(),
    CertificateAuthority.create('other'),
  ]);
  localhost = await authority.issue('localhost');
  // The databases do not run as root, and reject a key file that other users can read.
  await chmod(authority.folder, 0o755);
  await chmod(localhost.key, 0o600);
  if (process.getuid?.() === 0) await chown(localhost.key, NOBODY_UID, NOBODY_UID);
}, 120_000);

afterAll(async () => {
  CliProcess.killAll();
  await stopAll(servers);
  await Promise.all([authority.remove(), otherAuthority.remove()]);
});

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

describe('Redis that requires a client certificate', () => {
  let app: Certificate;
  let files: string;
  let port: number;
  let plainUrl: string;

  const getQuery = ({ cert, key }: Certificate, ca = authority.cert): string =>
    `sslrootcert=${ca}&sslcert=${cert}&sslkey=${key}`;

  /** Starts a server with a second port, which accepts only TLS with a client certificate, and returns that port. */
  async function startWithTls<Server extends { stop(): Promise<void> }>(
    start: (config: RedisConfig) => Promise<Server>,
  ) {
    const [tlsPort = 0] = await freePorts(1);
    const server = await start({
      ...{ 'tls-port': String(tlsPort), 'tls-auth-clients': 'yes', 'tls-ca-cert-file': authority.cert },
      ...{ 'tls-cert-file': localhost.cert, 'tls-key-file': localhost.key },
    });
    servers.push(server);
    return { server, tlsPort };
  }

  const startServer = () => startWithTls((config) => startRedis({ config }));

  beforeAll(async () => {
    app = await authority.issue('app');
    files = getQuery(app);
    const { server, tlsPort } = await startServer();
    [port, plainUrl] = [tlsPort, server.url];
  }, 120_000);

  it.each(['rediss', 'valkeys'])('locks with the files of a %s:// URL', async (scheme) => {
    expect(await tryLock(await loadBackend(`${scheme}://${LOGIN}@localhost:${port}/0?family=4&${files}`))).toBe('done');
  });

  it('uses TLS for valkeys:// without any parameter, and plain text for valkey://', async () => {
    expect(await tryLock(redis({ url: plainUrl.replace('redis:', 'valkey:') }))).toBe('done');
    expect(await tryLock(redis({ url: plainUrl.replace('redis:', 'valkeys:') }))).toMatchObject(BACKEND_ERROR);
  }, 30_000);

  it('prefers the files to `connection.tls`, and keeps its other settings', async () => {
    const tls = { ca: await readFile(otherAuthority.cert), servername: 'localhost' };
    const url = `rediss://${LOGIN}@127.0.0.1:${port}?${files}`;
    expect(await tryLock(redis({ url, connection: { tls } }))).toBe('done');
  });

  it.each<[string, () => string | Promise<string>]>([
    ['no client certificate', () => `localhost:${port}?sslrootcert=${authority.cert}`],
    ['a client of another CA', async () => `localhost:${port}?${getQuery(await otherAuthority.issue('app'))}`],
    ['an expired client', async () => `localhost:${port}?${getQuery(await authority.issue('app', { expired: true }))}`],
    ['a server of another CA', () => `localhost:${port}?${getQuery(app, otherAuthority.cert)}`],
    ['a host that the certificate does not name', () => `127.0.0.1:${port}?${files}`],
  ])(
    'fails with %s, and reveals no secret',
    async (_case, getAddress) => {
      const error = await tryLock(redis({ url: `rediss://${LOGIN}@${await getAddress()}` }));
      expect(error).toMatchObject(BACKEND_ERROR);
      expect(inspect(error, { depth: null })).not.toMatch(/password-of|PRIVATE KEY/);
    },
    30_000,
  );

  it('refuses a key that does not fit the certificate when the backend is created', () => {
    for (const client of [
      { ...app, key: localhost.key },
      { ...app, cert: app.key, key: app.cert },
    ])
      expect(() => redis({ url: `rediss://localhost:${port}?${getQuery(client)}` })).toThrow('must be the private key');
  });

  it('takes the passphrase of an encrypted key from `connection`', async () => {
    const [key, passphrase] = [join(authority.folder, 'encrypted.key'), 'passphrase-of-app'];
    const encoding = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase } as const;
    await writeFile(key, createPrivateKey(await readFile(app.key)).export(encoding));
    const url = `rediss://${LOGIN}@localhost:${port}?${getQuery({ ...app, key })}`;
    expect(() => redis({ url })).toThrow('passphrase');
    expect(await tryLock(redis({ url, connection: { tls: { passphrase } } }))).toBe('done');
  });

  it('runs the command line', async () => {
    const env = { LOCK_URL: `valkeys://${LOGIN}@localhost:${port}?${files}` };
    const run = await runCli(['run', 'order', '--prefix', 'lock:', '--', 'echo', 'done'], env);
    expect(run).toMatchObject({ code: 0, stdout: 'done\n' });
    // Only the Redis engine of the command line reports this check, for which it opens another connection.
    const { checks } = JSON.parse((await runCli(['doctor', '--json'], env)).stdout) as { checks: unknown };
    expect(checks).toContainEqual(
      expect.objectContaining({ name: 'durability', detail: expect.stringContaining('appendonly is on') as unknown }),
    );
  }, 120_000);

  it('locks through Sentinel, and subscribes to its announcements', async () => {
    const { server: sentinel, tlsPort } = await startWithTls((config) =>
      SentinelServer.start({
        config: { ...config, 'tls-replication': 'yes' },
      }),
    );
    await sentinel.call('SENTINEL', 'CONFIG', 'SET', 'resolve-hostnames', 'yes');
    await sentinel.call('SENTINEL', 'CONFIG', 'SET', 'announce-hostnames', 'yes');
    await sentinel.watch('locks', { host: 'localhost', port }, 60_000);
    const locker = new Locker(await loadBackend(`valkeys+sentinel://${LOGIN}@localhost:${tlsPort}/locks?${files}`));
    try {
      expect(await locker.using('order', () => 'done')).toBe('done');
      await pollUntil('the backend has subscribed', async () => (await sentinel.countSubscribers()) > 0);
    } finally {
      await locker.close();
    }
  }, 120_000);

  it('locks on a cluster that announces IP addresses', async () => {
    const { tlsPort } = await startWithTls((config) =>
      RedisCluster.start(1, { ...config, 'tls-cluster': 'yes', 'cluster-announce-ip': '127.0.0.1' }),
    );
    const url = `valkeys+cluster://${LOGIN}@localhost:${tlsPort}`;
    expect(await tryLock(await loadBackend(`${url}?${files}`))).toBe('done');
    expect(await tryLock(await loadBackend(`${url}?sslrootcert=${authority.cert}`))).toMatchObject(BACKEND_ERROR);
  }, 120_000);

  it('locks on a quorum', async () => {
    const ports = [port, (await startServer()).tlsPort, (await startServer()).tlsPort];
    const targets = ports.map((tlsPort) => ({ url: `valkeys://${LOGIN}@localhost:${tlsPort}?${files}` }));
    expect(await tryLock(redisQuorum(targets))).toBe('done');
  }, 120_000);
});

describe('PostgreSQL with sslrootcert=system', () => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    const config = { ssl: 'on', ssl_cert_file: localhost.cert, ssl_key_file: localhost.key };
    fixture = await SqlFixture.start('postgres', { config });
    servers.push(fixture);
  }, 120_000);

  const getUrl = (host: string, query: string): string => `${fixture.server.url.replace('127.0.0.1', host)}?${query}`;

  /** Node.js reads its authorities at startup, so each case needs a process. The test CA stands in for a public one. */
  function lock(url: string, trustedCa: string, cwd = authority.folder) {
    const args = [resolve('dist/lib/cli/main.js'), 'run', 'order', '--url', url, '--', 'echo', 'done'];
    return runNode(args, { cwd, env: { ...process.env, NODE_EXTRA_CA_CERTS: trustedCa } });
  }

  const DONE = { code: 0, output: expect.stringMatching(/^done$/m) as unknown };
  const refusal = (reason: RegExp) => ({ code: 69, output: expect.stringMatching(reason) as unknown });

  it('trusts the authorities of Node.js, and no others', async () => {
    const url = getUrl('localhost', 'sslmode=verify-full&sslrootcert=system&supa=base-pooler.x');
    expect(await lock(url, authority.cert)).toEqual(DONE);
    expect(await lock(url, otherAuthority.cert)).toEqual(refusal(/certificate/));
  }, 120_000);

  it('verifies the host name, also with a weaker `sslmode`', async () => {
    const url = getUrl('127.0.0.1', 'sslmode=require&uselibpqcompat=true&sslrootcert=system');
    expect(await lock(url, authority.cert)).toEqual(refusal(/altnames/));
  }, 120_000);

  it('reads a file named `system` only as `./system`', async () => {
    const cwd = await mkdtemp(join(authority.folder, 'cwd-'));
    await copyFile(authority.cert, join(cwd, 'system'));
    const lockWith = (ca: string) => lock(getUrl('localhost', `sslrootcert=${ca}`), otherAuthority.cert, cwd);
    expect(await lockWith('system')).toEqual(refusal(/certificate/));
    expect(await lockWith('./system')).toEqual(DONE);
  }, 120_000);

  it('listens over TLS if the `listen` URL has the parameter', async () => {
    const listen = encodeURIComponent(getUrl('localhost', 'sslrootcert=system'));
    const url = getUrl('127.0.0.1', `listen=${listen}`);
    const lease = await fixture.locker().acquire('order', { lease: 120_000 });
    const args = ['run', 'order', '--url', url, '--wait', '1m', '--', 'echo', 'done'];
    const waiting = runCli(args, { NODE_EXTRA_CA_CERTS: authority.cert });
    const listeners = `SELECT 1 FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE ssl AND query LIKE 'LISTEN%'`;
    await pollUntil('the waiter listens over TLS', async () => (await fixture.sql(listeners)).length > 0, 60_000);
    await lease.release();
    expect(await waiting).toMatchObject({ code: 0, stdout: 'done\n' });
  }, 120_000);
});
