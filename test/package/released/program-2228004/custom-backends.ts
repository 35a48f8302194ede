// The members that 2228004 adds to the interfaces for custom backends. The assertions cover only what a caller can rely
// on, not when or how often the library calls a backend.
import { equal, ok, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { type CompareAndSwapAdapter, compareAndSwapBackend, type StoredRecord } from 'nestjs-locked/compare-and-swap';
import { type LockBackend, Locker, LockTimeoutError } from 'nestjs-locked/core';

export async function useCustomBackends(): Promise<void> {
  await Promise.all([usePeek(), useOnContended()]);
}

async function usePeek(): Promise<void> {
  const records = new Map<string, StoredRecord>();
  const adapter: CompareAndSwapAdapter = {
    name: 'map',
    read: async (id) => ({ now: Date.now(), record: records.get(id) }),
    peek: async (id) => records.get(id),
    async swap({ id, expectedVersion, version, text }) {
      if (records.get(id)?.version !== expectedVersion) return { outcome: 'conflict' };
      records.set(id, { version, text, writtenAt: Date.now() });
      return { outcome: 'applied' };
    },
  };
  const [locks, other] = [new Locker(compareAndSwapBackend(adapter)), new Locker(compareAndSwapBackend(adapter))];

  const lease = await locks.acquire('order');
  const nextToken = other.using('order', { wait: '30s' }, ({ token }) => token);
  await rejects(other.acquire('order', { wait: '200ms' }), LockTimeoutError);
  equal((await lease.release()).released, true);
  ok((await nextToken) > lease.token);
  await Promise.all([locks.close(), other.close()]);
}

async function useOnContended(): Promise<void> {
  const backend: LockBackend = {
    ...{ name: 'contended', waits: true, maxTurns: 1 },
    async acquire(request) {
      request.onContended?.();
      if (!request.signal.aborted) await once(request.signal, 'abort');
      throw request.signal.reason;
    },
    abandon: async () => undefined,
    ping: async () => undefined,
  };
  const locks = new Locker(backend);
  await rejects(locks.acquire('order', { wait: '1s' }), LockTimeoutError);
  await locks.close();
}
