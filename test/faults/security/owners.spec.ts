/*
 * No error, event or lease exposes an owner ID, even when the server is unreachable, or Redis revokes a privilege.
 */
import { inspect } from 'node:util';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { type AcquireRequest, type LockBackend, lockChannels, Locker } from '../../../lib/core/index.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { halfInQuickRun } from '../../support/rounds.js';
import { findLeaks } from '../../support/security/canary.js';
import { DEDICATED_BACKEND_NAMES, DEDICATED_BACKENDS } from '../../support/security/dedicated-backends.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { subscribeTo } from '../../support/subscribe-to.js';

/** Short, but long enough to survive a brief stall of the machine. */
const LEASE = { lease: 3_000 } as const;

/** Wraps a backend to record the owner IDs that a `Locker` generates. */
function recordOwners(backend: LockBackend, owners: Set<string>): LockBackend {
  const acquire = (request: AcquireRequest): ReturnType<LockBackend['acquire']> => {
    owners.add(request.owner);
    return backend.acquire(request);
  };
  return Object.create(backend, {
    acquire: { value: acquire },
    abandon: { value: (key: string, owner: string) => backend.abandon(key, owner) },
    freed: { value: backend.freed && ((key: string, signal: AbortSignal) => backend.freed?.(key, signal)) },
    ping: { value: () => backend.ping() },
    close: { value: () => backend.close?.() },
  }) as LockBackend;
}

/**
 * Collects every value, error and event that an application can see while locks are held, busy, timed out, suspect and
 * lost.
 */
async function collectVisibleValues(url: string, owners: Set<string>, injectFault: () => unknown): Promise<unknown[]> {
  const visible: unknown[] = [];
  const unsubscribers = Object.values(lockChannels).map((channel) =>
    subscribeTo<unknown>(channel, (event) => visible.push(event)),
  );
  const [first, second] = await Promise.all(
    [1, 2].map(async () => new Locker(recordOwners(await loadBackend(url), owners))),
  );
  if (!first || !second) throw new Error('Expected two lockers.');
  const record = (value: unknown): number => visible.push(value);
  const recordOutcome = (call: Promise<unknown>): Promise<unknown> => call.then(record, record);
  const lease = await first.acquire('order', LEASE);
  const suspect = new Promise<void>((resolve) =>
    unsubscribers.push(subscribeTo(lockChannels.suspect, () => resolve())),
  );
  const lost = new Promise<unknown>((resolve) => lease.signal.addEventListener('abort', resolve, { once: true }));
  visible.push(lease, first, second, await first.using('set', (inner) => [inner, { ...inner }]));
  await recordOutcome(second.acquire('order', { wait: 0 }));
  await recordOutcome(second.acquire('order', { wait: 200 }));
  visible.push(JSON.stringify(lease), inspect(lease, { depth: Infinity, showHidden: true }));
  await injectFault();
  await Promise.all([suspect, lost]);
  visible.push(lease, lease.signal.reason);
  await recordOutcome(second.tryAcquire('other'));
  await recordOutcome(lease.release());
  await recordOutcome(first.close({ drain: 0 }));
  await recordOutcome(second.close({ drain: 0 }));
  for (const unsubscribe of unsubscribers) unsubscribe();
  return visible;
}

const SERVER_NAMES = DEDICATED_BACKEND_NAMES.filter((name) => name !== 'sqlite');

// An owner ID must stay secret because it is enough to renew or release a lock.
it.each(halfInQuickRun(0, SERVER_NAMES))(
  'never exposes an owner ID, even when the connection to %s fails while a lock is held',
  async (name) => {
    const backend = await DEDICATED_BACKENDS[name]();
    const proxy = await TcpProxy.start(backend.url);
    const owners = new Set<string>();
    try {
      const visible = await collectVisibleValues(proxy.url, owners, () => {
        proxy.refuse();
        proxy.cut();
      });
      expect(owners.size).toBeGreaterThan(3);
      expect(visible.length).toBeGreaterThan(10);
      expect(visible.flatMap((value) => findLeaks(value, [...owners]))).toEqual([]);
    } finally {
      await proxy.close();
      await backend.stop();
    }
  },
  120_000,
);

it('never exposes an owner ID when Redis revokes a privilege and the driver attaches the command to its error', async () => {
  const server = await startRedis();
  const owners = new Set<string>();
  try {
    const visible = await collectVisibleValues(server.url, owners, () =>
      server.administer((admin) => admin.call('ACL', 'SETUSER', 'locker', '-evalsha', '-eval')),
    );
    expect(visible.flatMap((value) => findLeaks(value, [...owners]))).toEqual([]);
  } finally {
    await server.stop();
  }
}, 120_000);
