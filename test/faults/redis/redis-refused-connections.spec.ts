/* A server that accepts a connection, and then closes it, must not be taken for a proxy or for a mistake with TLS. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import * as ioredis from 'ioredis';
import * as ioredis5 from 'ioredis-5';
import type { Ioredis } from '../../../lib/backends/redis/client/client.source.js';
import { openRedis } from '../../../lib/backends/redis/redis.options.js';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { freePorts } from '../../support/free-ports.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { CertificateAuthority } from '../../support/security/certificate-authority.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';

let authority: CertificateAuthority;
let server: RedisServer;
let onlyClient: ioredis.Redis;
let url: string;
let tlsUrl: string;

beforeAll(async () => {
  authority = await CertificateAuthority.create();
  const { cert, key } = await authority.issue('redis', { hosts: 'IP:127.0.0.1' });
  const [tlsPort = 0] = await freePorts(1);
  const tls = { 'tls-port': String(tlsPort), 'tls-cert-file': cert, 'tls-key-file': key, 'tls-auth-clients': 'no' };
  server = await startRedis({ config: tls });

  onlyClient = new ioredis.Redis(server.adminUrl);
  await onlyClient.config('SET', 'requirepass', '');
  await onlyClient.config('SET', 'maxclients', '1');

  url = `redis://127.0.0.1:${String(server.port)}`;
  tlsUrl = `rediss://127.0.0.1:${String(tlsPort)}?sslrootcert=${authority.cert}`;
}, 120_000);

afterAll(async () => {
  onlyClient.disconnect();
  await server.stop();
  await authority.remove();
});

/** Expects the startup and a later call to report an outage. */
async function expectOutage(backend: LockBackend, message: RegExp): Promise<void> {
  const locker = new Locker(backend, { operationTimeout: '5s' });
  const outage = { transient: true, message: expect.stringMatching(message) };

  try {
    await expect(locker.ping()).rejects.toMatchObject(outage);
    await expect(locker.tryAcquire('order')).rejects.toMatchObject(outage);
  } finally {
    await locker.close();
  }
}

const DRIVERS: [string, Ioredis][] = [
  ['ioredis 5', ioredis5 as unknown as Ioredis],
  ['ioredis 6', ioredis],
];

describe.each(firstInQuickRun(DRIVERS))('%s', (_name, driver) => {
  // These come first, because a closed cluster leaves a timer of ioredis running for the operation timeout.
  it.each([
    ['a cluster', 'redis+cluster:', ''],
    ['a Sentinel', 'redis+sentinel:', '/shop'],
  ])('names maxclients first for %s', async (_, scheme, path) => {
    const backend = openRedis({ url: url.replace('redis:', scheme) + path }, driver);

    await expectOutage(backend, /^([^.]*\. )?[^.]*maxclients/);
  });

  it('reports only maxclients if the URL has no password', async () => {
    await expectOutage(openRedis({ url }, driver), /^Redis has reached maxclients\. [^.]*\.$/);
  });

  it('names maxclients first with TLS, where the server gives no reason', async () => {
    await expectOutage(openRedis({ url: tlsUrl }, driver), /^Redis could not be reached over TLS\. [^.]*maxclients/);
  });

  it("names maxclients first with the user's client", async () => {
    const client = new driver.Redis(url, { disconnectTimeout: 0 }).on('error', () => undefined);

    await expectOutage(openRedis({ client }, driver), /^([^.]*\. )?[^.]*maxclients/).finally(() => client.disconnect());
  });

  it.each([
    ['wrong', 'wrong-secret'],
    ['missing', undefined],
  ])("names the password if that of the user's client is %s", async (_, password) => {
    await onlyClient.config('SET', 'maxclients', '100');
    await onlyClient.config('SET', 'requirepass', 'secret');
    const client = new driver.Redis(url, { password, disconnectTimeout: 0 }).on('error', () => undefined);
    const locker = new Locker(openRedis({ client }, driver), { operationTimeout: '5s' });

    try {
      await expect(locker.ping()).rejects.toThrow(/^([^.]*\. )?[^.]*password/);
    } finally {
      await locker.close();
      client.disconnect();
      await onlyClient.config('SET', 'requirepass', '');
      await onlyClient.config('SET', 'maxclients', '1');
    }
  });

  it('reports protected mode (imitated, because it never refuses a local client)', async () => {
    const imitation = createServer((socket) => {
      socket.on('error', () => undefined).resume();
      socket.end('-DENIED Redis is running in protected mode because protected mode is enabled.\r\n');
    });
    await once(imitation.listen(0, '127.0.0.1'), 'listening');
    const { port } = imitation.address() as AddressInfo;
    const backend = openRedis({ url: `redis://127.0.0.1:${String(port)}` }, driver);

    await expectOutage(backend, /^Redis is in protected mode/).finally(() => imitation.close());
  });
});
