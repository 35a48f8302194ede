import { once } from 'node:events';
import { copyFile, readFile, rm } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { inspect } from 'node:util';
import { Test } from '@nestjs/testing';
import { zookeeper, type ZookeeperLockOptions } from '../../../../lib/backends/zookeeper/index.js';
import { type LockBackend, Locker } from '../../../../lib/core/index.js';
import { LockModule, LockService } from '../../../../lib/index.js';
import { importCode, replacePassage } from '../../../package/docs/import-example.js';
import { runCli } from '../../../support/cli/cli-process.js';
import { Lockers } from '../../../support/cli/lockers.js';
import { freePorts } from '../../../support/free-ports.js';
import { readCodeBlocks } from '../../../support/manual.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { type Certificate, CertificateAuthority } from '../../../support/security/certificate-authority.js';
import type { ZookeeperConfig } from '../../../support/servers/zookeeper-definition.js';
import { ZookeeperServer } from '../../../support/servers/zookeeper-server.js';
import { createSecurePort, toTlsQuery } from '../../../support/servers/zookeeper-tls.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const START_TIMEOUT_MS = 120_000;
/** Half of it is the time for a connection, which must let this process or the server stall for 2 s. */
const OPERATION_TIMEOUT_MS = 6_000;

let authority: CertificateAuthority;
let otherAuthority: CertificateAuthority;
let localhost: Certificate;
let app: Certificate;
let expiredApp: Certificate;
let foreignApp: Certificate;
const cleanups: (() => Promise<unknown> | undefined)[] = [];

beforeAll(async () => {
  authority = await CertificateAuthority.create();
  otherAuthority = await CertificateAuthority.create('other');
  localhost = await authority.issue('localhost');
  app = await authority.issue('app');
  expiredApp = await authority.issue('app', { expired: true });
  foreignApp = await otherAuthority.issue('app');
}, START_TIMEOUT_MS);

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

afterAll(() => Promise.all([authority.remove(), otherAuthority.remove()]));

function open(url: string, tls?: ZookeeperLockOptions['tls']): LockBackend {
  const backend = zookeeper({ url: `zookeeper://${url}`, tls });
  backend.setOperationTimeout?.(OPERATION_TIMEOUT_MS);
  cleanups.push(() => backend.close?.());
  return backend;
}

function createLocker(url: string, tls?: ZookeeperLockOptions['tls']): Locker {
  const locker = new Locker(zookeeper({ url: `zookeeper://${url}`, tls }), { operationTimeout: OPERATION_TIMEOUT_MS });
  cleanups.push(() => locker.close({ drain: 0 }));
  return locker;
}

async function expectUnreachable(backend: LockBackend, reason: string | RegExp): Promise<void> {
  const error = await backend.ping().catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'LOCK_BACKEND', transient: true, message: expect.stringMatching(reason) });
  expect(inspect(error, { depth: 9, showHidden: true })).not.toMatch(/canary|PRIVATE KEY/);
}

/** Starts a server, and waits until it has got through its slow first handshake. */
async function startSecureServer(certificate: Certificate, config: ZookeeperConfig = {}) {
  const secure = await createSecurePort(authority, certificate);
  const server = await ZookeeperServer.start({ ...secure.config, ...config });
  const address = `localhost:${secure.port}`;
  const backend = open(`${address}/warm?${toTlsQuery(authority, app)}`, { rejectUnauthorized: false });
  await pollUntil('the secure port serves a session', () => backend.ping().then(() => true), START_TIMEOUT_MS / 2);
  return { server, address, port: secure.port };
}

describe('a server that requires a client certificate', () => {
  let server: ZookeeperServer;
  let address: string;
  let port: number;
  let query: string;

  beforeAll(async () => {
    ({ server, address, port } = await startSecureServer(localhost));
    query = toTlsQuery(authority, app);
  }, START_TIMEOUT_MS);

  afterAll(() => server.stop());

  it('runs the example of the manual', async () => {
    const [example = ''] = await readCodeBlocks('docs/backends/zookeeper.md', 'TLS');
    const onThisServer = replacePassage(example, 'h1:2281,h2:2281,h3:2281', address);
    const code = replacePassage(onThisServer, 'sslrootcert=ca.pem&sslcert=app.pem&sslkey=app.key', query);
    const { create } = await importCode<{ create(module: typeof LockModule): ReturnType<typeof LockModule.forRoot> }>(
      `export const create = (LockModule) => ${code}`,
    );
    const application = await (await Test.createTestingModule({ imports: [create(LockModule)] }).compile()).init();
    cleanups.push(() => application.close());
    const lease = await application.get(LockService).acquire('example');
    expect(await createLocker(`${server.address}/shop`).tryAcquire('example')).toBeUndefined();
    await lease.release();
  });

  it('hands a lock from a process with the URL parameters to one with the option `tls`', async () => {
    const [ca, cert, key] = await Promise.all([authority.cert, app.cert, app.key].map((path) => readFile(path)));
    const first = await createLocker(`${address}?${query}`).acquire('order');
    const locker = createLocker(address, { ca, cert, key });
    expect(await locker.tryAcquire('order')).toBeUndefined();
    const waiting = locker.acquire('order', { wait: '20s' });
    await first.release();
    expect((await waiting).token).toBeGreaterThan(first.token);
  });

  it('verifies `servername` in place of the host, and keeps the files that the option leaves undefined', async () => {
    const backend = open(`127.0.0.1:${port}?${query}`, { servername: 'localhost', ca: undefined });
    await expect(backend.ping()).resolves.toBeUndefined();
  });

  it('serves the command line, which names an unknown CA even with NODE_TLS_REJECT_UNAUTHORIZED=0', async () => {
    await createLocker(`${address}/cli?${query}`).acquire('report');
    await Lockers.untilVisible(createLocker(`${address}/cli?${query}`), 'report');
    const env = { LOCK_URL: `zookeeper://${address}/cli?${query}` };
    expect(await runCli(['run', 'backup', '--', 'echo', 'ran'], env)).toMatchObject({ code: 0, stdout: 'ran\n' });
    expect(await runCli(['list'], env)).toMatchObject({ code: 0, stdout: expect.stringContaining('report') });
    const wrongUrl = `zookeeper://${address}/cli?${toTlsQuery(otherAuthority, app)}`;
    const refused = await runCli(['list', '--url', wrongUrl], { NODE_TLS_REJECT_UNAUTHORIZED: '0' });
    expect(refused.stdout).toMatch(/is\s+from\s+an\s+unknown\s+CA/);
  }, 60_000);

  it.each<[string, () => string, string | RegExp]>([
    ['no CA', () => `${address}?sslcert=${app.cert}&sslkey=${app.key}`, 'is from an unknown CA'],
    ['another CA', () => `${address}?${toTlsQuery(otherAuthority, app)}`, 'is from an unknown CA'],
    ['another host', () => `127.0.0.1:${port}?${query}`, /127\.0\.0\.1:\d+ is for another host/],
    ['no client certificate', () => `${address}?${toTlsQuery(authority)}`, 'requires a client certificate'],
    ['an unknown client certificate', () => `${address}?${toTlsQuery(authority, foreignApp)}`, 'trust store'],
    ['an expired client certificate', () => `${address}?${toTlsQuery(authority, expiredApp)}`, /expired on Jan.*2020/],
    ['plain text on the secure port', () => address, 'add `tls=true`'],
    ['TLS on the plain port', () => `localhost:${server.port}?${query}`, 'is its `secureClientPort`'],
  ])('explains %s', (_, getUrl, reason) => expectUnreachable(open(`shop:canary@${getUrl()}`), reason));

  it('gives the reason to a caller of a lock, even if the other servers are down', async () => {
    const down = (await freePorts(2)).map((closed) => `127.0.0.1:${closed}`);
    const locker = createLocker(`${[address, ...down].join(',')}?${toTlsQuery(otherAuthority, app)}`);
    await expect(locker.tryAcquire('order')).rejects.toThrow(
      /is running\. The certificate of localhost:\d+ is from an unknown CA\. [^:]*$/,
    );
  });

  it('uses the server whose certificate is right', async () => {
    const backend = open(`127.0.0.1:${port},127.0.0.1:${port},${address}?${query}`);
    await expect(backend.ping()).resolves.toBeUndefined();
  });

  it('connects once an expired or missing client certificate has been replaced', async () => {
    const files = await install(expiredApp);
    const backend = open(`${address}?${toTlsQuery(authority, files)}`);
    await expectUnreachable(backend, 'client certificate expired');
    await rm(files.key);
    await expectUnreachable(backend, '`sslkey` must be the path of a readable file');
    await install(app);
    await backend.ping();
  });

  it('keeps a lease when it reconnects in the middle of a renewal', async () => {
    const proxy = await TcpProxy.start(`tcp://127.0.0.1:${port}`);
    cleanups.push(() => proxy.close());
    const files = await install(app);
    const renewed = await authority.issue('app');
    const locker = createLocker(`localhost:${new URL(proxy.url).port}?session=30s&${toTlsQuery(authority, files)}`);
    const lease = await locker.acquire('renewal');

    await copyFile(renewed.cert, files.cert);
    proxy.cut();
    await pollUntil('the connection has closed', () => Promise.resolve(lease.state === 'suspect'));
    // A ping would first wait for the pending heartbeat to fail, so its reason would race with the operation timeout.
    await expect(locker.tryAcquire('other')).rejects.toThrow('KEY_VALUES_MISMATCH');
    await copyFile(renewed.key, files.key);
    await locker.ping();

    expect(lease.signal.aborted).toBe(false);
    expect(await createLocker(`${address}?${query}`).tryAcquire('renewal')).toBeUndefined();
  }, 60_000);

  it('admits the password alone and the certificate alone, as SECURITY.md says', async () => {
    const stranger = toTlsQuery(authority, await authority.issue('stranger'));
    const sameSubject = toTlsQuery(authority, await authority.issue('app'));
    await open(`shop:secret@${address}/both?${query}`).ping();
    await open(`shop:secret@${server.address}/both`).ping();
    await open(`${address}/both?${sameSubject}`).ping();
    await expect(open(`${address}/both?${stranger}`).ping()).rejects.toThrow('denied access');
  });

  /** Copies a certificate to the paths that a renewal overwrites. */
  async function install({ cert, key }: Certificate) {
    const files = { cert: join(authority.folder, 'current.crt'), key: join(authority.folder, 'current.key') };
    await Promise.all([copyFile(cert, files.cert), copyFile(key, files.key)]);
    return files;
  }
});

describe('a server with TLS 1.3, whose own certificate has expired', () => {
  let server: ZookeeperServer;
  let address: string;

  beforeAll(async () => {
    const expired = await authority.issue('localhost', { expired: true });
    const config = {
      'ssl.protocol': 'TLSv1.3',
      'ssl.enabledProtocols': 'TLSv1.3',
      'ssl.ciphersuites': 'TLS_AES_128_GCM_SHA256',
    };
    ({ server, address } = await startSecureServer(expired, config));
  }, START_TIMEOUT_MS);

  afterAll(() => server.stop());

  it('is refused', () =>
    expectUnreachable(open(`${address}?${toTlsQuery(authority, app)}`), /localhost:\d+, or its CA, has expired/));

  // With TLS 1.3, the server rejects a client certificate only after the client has completed its handshake.
  it('explains an expired client certificate', () =>
    expectUnreachable(
      open(`${address}?${toTlsQuery(authority, expiredApp)}`, { rejectUnauthorized: false }),
      'client certificate expired',
    ));
});

describe('an imitation of a server, which records what it receives', () => {
  it.each<[string, (port: number) => string, string]>([
    ['from an unknown CA', (port) => `localhost:${port}?${toTlsQuery(otherAuthority)}`, 'unknown CA'],
    ['for another host', (port) => `127.0.0.1:${port}?${toTlsQuery(authority)}`, 'another host'],
  ])('gets no data if its certificate is %s', async (_, getUrl, reason) => {
    const received: unknown[] = [];
    const identity = { cert: await readFile(localhost.cert), key: await readFile(localhost.key) };
    const imitation = createServer(identity, (socket) => {
      socket.on('data', (data) => received.push(data)).on('error', () => socket.destroy());
    });
    await once(imitation.listen(0, '127.0.0.1'), 'listening');
    cleanups.push(() => once(imitation.close(), 'close'));
    await expectUnreachable(open(`shop:canary@${getUrl((imitation.address() as AddressInfo).port)}`), reason);
    expect(received).toEqual([]);
  });
});

describe('a server that requires SASL', () => {
  let server: ZookeeperServer;

  beforeAll(async () => {
    server = await ZookeeperServer.start({
      sessionRequireClientSASLAuth: 'true',
      'authProvider.1': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
    });
  }, START_TIMEOUT_MS);

  afterAll(() => server.stop());

  it.each(['', 'shop:secret@'])('explains the error -124 to the URL zookeeper://%shost', async (credentials) => {
    await expect(open(credentials + server.address).ping()).rejects.toMatchObject({
      transient: false,
      message: expect.stringContaining('(error -124). SASL is not supported'),
    });
  });
});
