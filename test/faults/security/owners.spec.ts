import { inspect } from 'node:util';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { type AcquireRequest, type LockBackend, lockChannels, Locker } from '../../../lib/core/index.js';
import { hear } from '../../support/hear.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { spills } from '../../integration/security/canary.js';
import { STORE_NAMES, STORES } from '../../integration/security/stores.js';

/** Short, and still held on a machine that stands still for a moment. */
const LEASE = { lease: 3_000 } as const;

/** Overhears the owners that a Locker makes up. */
function overheard(backend: LockBackend, owners: Set<string>): LockBackend {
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

/** Everything that is seen of locks which are held, refused, waited for in vain, in doubt and lost. */
async function seenOn(url: string, owners: Set<string>, cut: () => unknown): Promise<unknown[]> {
  const seen: unknown[] = [];
  const deaf = Object.values(lockChannels).map((channel) => hear<unknown>(channel, (event) => seen.push(event)));
  const [one, two] = await Promise.all([1, 2].map(async () => new Locker(overheard(await loadBackend(url), owners))));
  if (!one || !two) throw new Error('none');
  const note = (one: unknown): number => seen.push(one);
  const outcome = (call: Promise<unknown>): Promise<unknown> => call.then(note, note);
  const lease = await one.acquire('order', LEASE);
  const suspect = new Promise<void>((resolve) => deaf.push(hear(lockChannels.suspect, () => resolve())));
  const lost = new Promise<unknown>((resolve) => lease.signal.addEventListener('abort', resolve, { once: true }));
  seen.push(lease, one, two, await one.using('set', (inner) => [inner, { ...inner }]));
  await outcome(two.acquire('order', { wait: 0 }));
  await outcome(two.acquire('order', { wait: 200 }));
  seen.push(JSON.stringify(lease), inspect(lease, { depth: Infinity, showHidden: true }));
  await cut();
  await Promise.all([suspect, lost]);
  seen.push(lease, lease.signal.reason);
  await outcome(two.tryAcquire('other'));
  await outcome(lease.release());
  await outcome(one.close({ drain: 0 }));
  await outcome(two.close({ drain: 0 }));
  for (const stop of deaf) stop();
  return seen;
}

it.each(STORE_NAMES.filter((name) => name !== 'sqlite'))(
  'an owner, the right to renew and to release, shows nowhere: %s, cut off while it is relied on',
  async (name) => {
    const store = await STORES[name]();
    const proxy = await TcpProxy.start(store.url);
    const owners = new Set<string>();
    try {
      const seen = await seenOn(proxy.url, owners, () => {
        proxy.refuse();
        proxy.cut();
      });
      expect(owners.size).toBeGreaterThan(3);
      expect(seen.length).toBeGreaterThan(10);
      expect(seen.flatMap((one) => spills(one, [...owners]))).toEqual([]);
    } finally {
      await proxy.close();
      await store.stop();
    }
  },
  120_000,
);

it('nor where Redis refuses what it has granted before, and its driver hangs the command on the error', async () => {
  const server = await startRedis();
  const owners = new Set<string>();
  try {
    const seen = await seenOn(server.url, owners, () =>
      server.administer((admin) => admin.call('ACL', 'SETUSER', 'locker', '-evalsha', '-eval')),
    );
    expect(seen.flatMap((one) => spills(one, [...owners]))).toEqual([]);
  } finally {
    await server.stop();
  }
}, 120_000);
