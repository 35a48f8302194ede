// What the specs `redis-restore*` share.
import { type Lease, type LockBackend, Locker, type LockerOptions } from 'nestjs-locked/core';
import { redis } from 'nestjs-locked/redis';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { ADMIN, type RedisConfig, type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

export const STOCK = { appendonly: 'no' };
export const REPLICATED = { ...STOCK, masterauth: ADMIN.password, 'repl-diskless-sync-delay': '0' };
export const LONG_LEASE = { lease: '10m' } as const;
export const SHORT_PAUSE_MS = 1_000;

/** The servers, proxies and Lockers of one test. */
export class Setup {
  readonly cleanups: (() => unknown)[] = [];
  readonly warnings: string[] = [];

  async server(config: RedisConfig = STOCK): Promise<RedisServer> {
    const server = await startRedis({ config });
    this.cleanups.push(() => server.stop());
    return server;
  }

  async proxy({ url }: RedisServer): Promise<TcpProxy> {
    const proxy = await TcpProxy.start(url);
    this.cleanups.push(() => proxy.close());
    return proxy;
  }

  async replica(master: { host: string; port: number }): Promise<RedisServer> {
    const replica = await this.server({ ...REPLICATED, replicaof: `${master.host} ${master.port}` });
    const isLinked = () => replica.administer(async (admin) => (await admin.info()).includes('master_link_status:up'));
    await pollUntil('the replica is linked', isLinked);
    return replica;
  }

  /** Returns a Locker that has reached its server. */
  async locker(target: { url: string } | LockBackend, options: LockerOptions = {}): Promise<Locker> {
    const onWarning = (message: string): void => void this.warnings.push(message);
    const locker = new Locker('url' in target ? redis({ url: target.url, onWarning }) : target, options);
    this.cleanups.push(() => locker.close({ drain: 0 }));
    await locker.ping();
    return locker;
  }
}

export function withSetup(body: (setup: Setup) => Promise<void>): () => Promise<void> {
  return async () => {
    const setup = new Setup();

    try {
      await body(setup);
    } finally {
      for (const cleanup of setup.cleanups.reverse()) await cleanup();
    }
  };
}

export const readLock = (server: RedisServer, key = 'key'): Promise<string | null> =>
  server.administer((admin) => admin.get(`lock:${key}`));

export async function expectRestored(server: RedisServer, lease: Lease): Promise<void> {
  const isStored = async () => (await readLock(server, lease.key))?.startsWith(`${lease.token}.`) === true;
  await pollUntil(
    'the lock is restored',
    async () => lease.state === 'lost' || ((await isStored()) && lease.state === 'held'),
  );
  expect(lease.state).toBe('held');
}

/** Resolves with the first refusal that the pause causes. Until the process has reconnected, the errors differ. */
export async function expectPause(locker: Locker, key = 'free'): Promise<unknown> {
  for (;;) {
    const error = await locker.using(key, { wait: 0 }, () => new Error('Granted.')).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'LOCK_BACKEND' });
    if (String(error).includes('has restarted')) return error;
  }
}

/**
 * Returns what is left of the pause when the process has just found the new server, which is nearly all of it. It asks the
 * backend, because a Locker waits out a short pause.
 */
export async function measurePause({ backend }: Locker, key = 'free'): Promise<number> {
  const { signal } = new AbortController();
  const request = {
    key,
    owner: 'probe',
    leaseMs: 10_000,
    turns: 1,
    mode: 'exclusive' as const,
    mayWait: false,
    signal,
  };

  for (;;) {
    const error = await backend.acquire(request).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'LOCK_BACKEND' });
    const [, remainingMs] = /another (\d+) ms/.exec(String(error)) ?? [];
    if (remainingMs !== undefined) return Number(remainingMs);
  }
}

export async function expectShortPause(locker: Locker, key = 'free'): Promise<void> {
  expect(await measurePause(locker, key)).toBeLessThanOrEqual(SHORT_PAUSE_MS);
  await locker.using(key, () => undefined);
}
