// Backends that users write: a compare-and-swap adapter, and a `LockBackend`. The assertions cover only what a caller can
// rely on, not when or how often the library calls a backend.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { type CompareAndSwapAdapter, compareAndSwapBackend } from 'nestjs-locked/compare-and-swap';
import { type Busy, type Hold, type LockBackend, Locker } from 'nestjs-locked/core';
import { memory } from 'nestjs-locked/memory';
import { describeLockBackend } from 'nestjs-locked/testing';

/** Imitates a store. */
class Store extends EventEmitter {
  readonly records = new Map<string, { version: string; text: string; writtenAt: number }>();
  readonly connections = new Set<object>();
  losesNextReply = false;
}

function createAdapter(store: Store): CompareAndSwapAdapter {
  const connection = {};
  return {
    name: 'map',
    prepare: async () => void store.connections.add(connection),
    close: async () => void store.connections.delete(connection),
    read: async (id) => ({ now: Date.now(), record: store.records.get(id) }),
    peek: async (id) => store.records.get(id),

    async swap({ id, expectedVersion, version, text }) {
      if (store.records.get(id)?.version !== expectedVersion) return { outcome: 'conflict' };

      const writtenAt = Date.now();
      store.records.set(id, { version, text, writtenAt });
      store.emit(id);
      if (!store.losesNextReply) return { outcome: 'applied', writtenAt };

      store.losesNextReply = false;
      return { outcome: 'unknown', cause: new Error('The reply was lost.') };
    },

    async watch(id, onChange, signal) {
      store.on(id, onChange);
      if (!signal.aborted) await once(signal, 'abort');
      store.off(id, onChange);
    },
  };
}

export async function useCustomBackends(): Promise<void> {
  await useAdapter();
  await useLockBackend();
  registerConformanceSuite();
}

async function expectExclusion(locks: Locker, other: Locker): Promise<void> {
  const lease = await locks.acquire('order');
  equal(await other.tryAcquire('order'), undefined);

  const nextToken = other.using('order', { wait: '30s' }, ({ token }) => token);
  await lease.release();
  ok((await nextToken) > lease.token);
}

async function useAdapter(): Promise<void> {
  const store = new Store();
  const locks = new Locker(compareAndSwapBackend(createAdapter(store)));
  const other = new Locker(compareAndSwapBackend(createAdapter(store), { idleTtl: '1h' }));

  store.losesNextReply = true;
  await expectExclusion(locks, other);
  deepEqual([await locks.once('seed', () => 1), await other.once('seed', () => 2)], [1, undefined]);

  equal(store.connections.size, 2);
  await Promise.all([locks.close(), other.close()]);
  equal(store.connections.size, 0);
}

async function useLockBackend(): Promise<void> {
  const inner = memory({ singleProcess: true });
  const backend: LockBackend = {
    name: 'wrapped',
    waits: false,
    maxTurns: 1,
    acquire: (request): Promise<Hold | Busy> => inner.acquire(request),
    abandon: (key, owner) => inner.abandon(key, owner),
    ping: () => inner.ping(),
  };
  const [locks, other] = [new Locker(backend), new Locker(backend)];

  await expectExclusion(locks, other);
  await Promise.all([locks.close(), other.close()]);
}

function registerConformanceSuite(): void {
  const store = new Store();
  const fixture = { open: () => compareAndSwapBackend(createAdapter(store)), close: async () => undefined };
  const tests: string[] = [];
  describeLockBackend('map', async () => fixture, { describe: (_, body) => body(), it: (name) => tests.push(name) });
  ok(tests.length > 0);
}
