import { EventEmitter } from 'node:events';
import { readFile } from 'node:fs/promises';
import { jest } from '@jest/globals';
import { redis } from '../../../../lib/backends/redis/index.js';
import { LockBackendError } from '../../../../lib/core/index.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { LEAST_PRIVILEGES } from '../../../support/servers/least-privileges.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';

/** Pings once, as LockModule does at startup. */
async function pingOnce(url: string): Promise<{ warnings: string[]; error: unknown }> {
  const warnings: string[] = [];
  const backend = redis({ url, onWarning: (warning) => warnings.push(warning) });
  try {
    const error = await backend.ping().then(
      () => undefined,
      (reason: unknown) => reason,
    );
    return { warnings, error };
  } finally {
    await backend.close?.();
  }
}

describe('redis: startup checks', () => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await startRedis();
  }, 120_000);
  afterAll(() => server.stop());

  it('pass on a correctly configured server, and leave only a token floor', async () => {
    expect(await pingOnce(server.url)).toEqual({ warnings: [], error: undefined });
    const keys = await server.administer((admin) => admin.keys('*'));
    expect(keys).toEqual([expect.stringContaining('floor')]);
  });

  it('F50: warn if the server evicts keys', async () => {
    await server.administer((admin) => admin.config('SET', 'maxmemory-policy', 'allkeys-lru'));
    expect(await pingOnce(server.url)).toEqual({ warnings: [], error: undefined });
    await server.administer((admin) => admin.config('SET', 'maxmemory', '100mb'));
    const { warnings, error } = await pingOnce(server.url);
    expect([warnings, error]).toEqual([[expect.stringContaining('allkeys-lru')], undefined]);
    expect(warnings[0]).toContain('stop the old processes first');
    await server.administer((admin) => admin.config('SET', 'maxmemory-policy', 'noeviction'));
    await server.administer((admin) => admin.config('SET', 'maxmemory', '0'));
  });

  it.each(['zadd', 'hset', 'publish', 'pexpire', 'time'])(
    'name a command that the user is not allowed to run: %s',
    async (command) => {
      await server.administer((admin) => admin.call('ACL', 'SETUSER', 'locker', `-${command}`));
      const { error } = await pingOnce(server.url);
      await server.administer((admin) => admin.call('ACL', 'SETUSER', 'locker', `+${command}`));
      if (command === 'publish') {
        // Without PUBLISH, waiters poll. That is slower, but must not prevent startup.
        expect(error).toBeUndefined();
        return;
      }
      expect(error).toBeInstanceOf(LockBackendError);
      expect((error as Error).message).toContain(command);
    },
  );

  it('require exactly the privileges that SECURITY.md lists', async () => {
    const page = await readFile('SECURITY.md', 'utf8');
    // The specs of Sentinel check its privileges.
    const documented = page
      .replace(/^### Sentinel privileges$.*?^## /ms, '')
      .match(/(?<=[\s`])([+~&-]@?[a-z][a-z:*|#-]*|resetchannels)(?=[\s`])/g);
    expect(new Set(documented)).toEqual(
      new Set([
        ...LEAST_PRIVILEGES,
        '~lock:shop:*',
        '~nestjs-locked:*lock:shop:*',
        '~nestjs-locked:*lock:nestjs-locked#*',
      ]),
    );
  });

  it("pass for a user that can access only its own namespace's keys", async () => {
    await server.administer((admin) =>
      admin.call('ACL', 'SETUSER', 'tenant', 'on', '>pw', '~lock:shop:*', '~nestjs-locked:*lock:shop:*', '&*', '+@all'),
    );
    const tenant = new URL(server.url);
    [tenant.username, tenant.password] = ['tenant', 'pw'];
    expect((await pingOnce(tenant.href)).error).toBeUndefined();
  });

  it.each([
    ['5.0.14', false],
    ['6.0.4', false],
    ['6.0.5', true],
    ['6.0.16', true],
    ['6.2.0', true],
    ['10.0.0', true],
  ])('accept the imitated version %s: %s', async (version, isAccepted) => {
    const proxy = await TcpProxy.start(server.url);
    // The next field gives up its space, so that the reply keeps its length.
    const replace = (fields: string): string => `redis_version:${version}\r\n`.padEnd(fields.length, '#');
    proxy.filter((_, chunk) => Buffer.from(chunk.toString().replace(/redis_version:.*\r\n.*/g, replace)));
    const { error } = await pingOnce(proxy.url);
    await proxy.close();
    const refusal = `Redis ${version} is too old for locks. Upgrade to 6.0.5 or later.`;
    expect((error as Error | undefined)?.message).toBe(isAccepted ? undefined : refusal);
  });

  it('fail for a database number that does not exist, instead of using another database', async () => {
    expect((await pingOnce(`${server.url}/99`)).error).toMatchObject({ code: 'LOCK_BACKEND', outcome: 'not-applied' });
  });

  it("put an unreachable server's address in the error's cause, not in its message", async () => {
    const { error } = await pingOnce('redis://user:canary-secret@127.0.0.1:1');
    const { message, cause } = error as LockBackendError;
    expect([message, String(cause)]).toEqual([
      expect.not.stringContaining('127'),
      expect.stringContaining('127.0.0.1:1'),
    ]);
    expect(`${message} ${String(cause)}`).not.toContain('canary');
  });

  it('mention TLS if a rediss:// URL names a server without it', async () => {
    const { error } = await pingOnce(server.url.replace('redis:', 'rediss:'));
    expect(error).toMatchObject({ transient: true, message: expect.stringContaining('redis:// instead of rediss://') });
  }, 30_000);

  it('explain that a mock cannot run the scripts', async () => {
    // An imitation of ioredis-mock 8, which has neither `status` nor `call`.
    const duplicate = (): object =>
      Object.assign(new EventEmitter(), { options: {}, duplicate, evalsha: () => null, disconnect: () => undefined });
    const backend = redis({ client: duplicate() as never });
    const expected = { transient: true, message: expect.stringMatching(/ioredis-mock.*memory\(\)/) };
    await expect(backend.ping()).rejects.toMatchObject(expected);
    await expect(backend.inspect?.('order')).rejects.toMatchObject(expected);
    await backend.close?.();
  }, 30_000);

  describe('of the clock', () => {
    afterEach(() => jest.restoreAllMocks());

    /** Makes this host's clock seem to be off by `offsetMs`, and every INFO request to take `delayMs`. */
    async function getClockWarnings(offsetMs: number, delayMs: number): Promise<string[]> {
      const proxy = await TcpProxy.start(server.url);
      const getTime = Date.now;
      let requests = 0;
      // The driver sends the first INFO, and the backend two more. The server answers them at the real time.
      jest.spyOn(Date, 'now').mockImplementation(() => getTime() + offsetMs - (requests < 2 ? delayMs : 0));
      proxy.filter((_, chunk) => {
        requests += chunk.toString().split('$4\r\ninfo\r\n').length - 1;
        return chunk;
      });
      const { warnings } = await pingOnce(proxy.url);
      await proxy.close();
      expect(requests).toBe(3);
      return warnings;
    }

    it('do not mistake a slow reply for a wrong clock', async () => {
      expect(await getClockWarnings(0, 8_000)).toEqual([]);
    });

    it.each([60_000, -60_000])('warn about a difference of %d ms', async (offsetMs) => {
      expect(await getClockWarnings(offsetMs, 8_000)).toEqual([expect.stringContaining('The Redis clock differs')]);
    });
  });

  it('fail for wrong credentials without echoing them', async () => {
    const wrongUrl = new URL(server.url);
    wrongUrl.password = 'canary-secret';
    const { error } = await pingOnce(wrongUrl.href);
    expect(error).toBeInstanceOf(LockBackendError);
    const { stack, cause } = error as LockBackendError;
    expect(`${String(stack)} ${JSON.stringify(error)} ${String(cause)}`).not.toContain('canary-secret');
  });
});
