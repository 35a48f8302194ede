// Locks in code, without NestJS: `using()`, `acquire()`, their options, and the kinds of lock.
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import {
  currentLease,
  currentLeases,
  detached,
  findCurrentLease,
  type Lease,
  LeaseSet,
  LockBackendError,
  LockBusyError,
  Locker,
  LockTimeoutError,
  LockUsageError,
} from 'nestjs-locked/core';
import { postgres } from 'nestjs-locked/postgres';
import { createUnavailableBackend, POSTGRES_URL, untilAborted } from './support.js';

const work = (): number => 1;

export async function useLocks(): Promise<void> {
  const options = { namespace: 'locks', wait: '30s', lease: '20s', operationTimeout: '10s', checkOrder: true } as const;
  const locks = new Locker(postgres({ url: POSTGRES_URL }), options);
  const other = new Locker(postgres({ url: POSTGRES_URL }), options);

  await useCallback(locks);
  await useManualRelease(locks, other);
  await useSeveralKeys(locks);
  await useUpperCaseIds(locks, other);
  await useNestedCalls(locks);
  await useSharedLocks(locks, other);
  await useOnBusy(locks, other);
  await useOnUnavailable();
  await useOnLost(locks);
  await Promise.all([locks.close(), other.close()]);
}

async function useCallback(locks: Locker): Promise<void> {
  const token: bigint = await locks.using('order:1', (lease: Lease) => {
    lease.assertHeld();
    equal(lease.signal.aborted, false);
    equal(currentLease().token, lease.token);
    equal(findCurrentLease()?.token, lease.token);
    detached(() => equal(findCurrentLease(), undefined));
    return lease.token;
  });
  throws(() => currentLease(), LockUsageError);

  const times = { wait: '30s', lease: 20_000, minHold: 0, maxHold: '1m', warnAfter: '30s' } as const;
  const names = { label: 'order:<id>', method: 'Orders.pay' };
  const handOver = { turns: 8, time: '10ms' } as const;
  const { signal } = new AbortController();
  const options = { ...times, ...names, handOver, signal, awaitRelease: false };
  ok((await locks.using('order:1', options, (lease) => lease.token)) > token);
}

async function useManualRelease(locks: Locker, other: Locker): Promise<void> {
  const lease = await locks.acquire('report');
  equal(await other.tryAcquire('report'), undefined);
  await lease.release();

  {
    await using next = await other.tryAcquire('report');
    ok(next && next.token > lease.token);
  }
  equal(await locks.using('report', { wait: 0 }, work), 1);
}

async function useSeveralKeys(locks: Locker): Promise<void> {
  await locks.using(['account:2', 'account:1'], (leases) => {
    ok(leases instanceof LeaseSet && currentLeases() instanceof LeaseSet);
    leases.assertHeld();
    equal(currentLease('account:1').key, 'account:1');
  });

  const nest = (outer: string, inner: string) => locks.using(outer, () => locks.using(inner, work));
  await nest('a', 'b');
  await rejects(nest('b', 'a'), LockUsageError);
}

async function useUpperCaseIds(locks: Locker, other: Locker): Promise<void> {
  const [upper, lower] = ['order:507F1F77BCF86CD799439011', 'order:507f1f77bcf86cd799439011'];

  await locks.using(upper, async (lease) => {
    deepEqual([lease.key, currentLease(upper).key], [lower, lower]);
    equal(await detached(() => other.tryAcquire(lower)), undefined);
  });
}

async function useNestedCalls(locks: Locker): Promise<void> {
  await locks.using('order:2', async ({ token }) => {
    equal(await locks.using('order:2', (lease) => lease.token), token);
    await rejects(locks.using('order:2', { reentrant: false, wait: '20ms' }, work), LockTimeoutError);
  });
}

async function useSharedLocks(locks: Locker, other: Locker): Promise<void> {
  await using reader = await locks.acquire('catalog', { mode: 'shared' });
  await using secondReader = await other.acquire('catalog', { mode: 'shared', wait: 0 });
  equal(await other.tryAcquire('catalog'), undefined);

  await using permit = await locks.acquire('supplier', { permits: 2 });
  await using secondPermit = await other.acquire('supplier', { permits: 2, wait: 0 });
  equal(await other.tryAcquire('supplier', { permits: 2 }), undefined);

  for (const lease of [reader, secondReader, permit, secondPermit]) lease.assertHeld();
}

async function useOnBusy(locks: Locker, other: Locker): Promise<void> {
  const lease = await other.acquire('import');

  const skipped: number | undefined = await locks.using('import', { wait: 0, onBusy: 'skip' }, work);
  const fallback: number | string = await locks.using('import', { wait: 0, onBusy: (error) => error.code }, work);
  deepEqual([skipped, fallback], [undefined, 'LOCK_BUSY']);
  await rejects(locks.using('import', { wait: 0, onBusy: 'throw' }, work), LockBusyError);
  await lease.release();
}

async function useOnUnavailable(): Promise<void> {
  const locks = new Locker(createUnavailableBackend(), { wait: 0 });

  const skipped: number | undefined = await locks.using('report', { onUnavailable: 'skip' }, work);
  const fallback: number | string = await locks.using(['a', 'b'], { onUnavailable: (error) => error.code }, work);
  const either: number | string | undefined = await locks.using(
    'report',
    { onBusy: 'skip', onUnavailable: () => 'Try again later.' },
    work,
  );
  deepEqual([skipped, fallback, either], [undefined, 'LOCK_BACKEND', 'Try again later.']);
  await rejects(locks.using('report', { onUnavailable: 'throw' }, work), LockBackendError);
  await locks.close();
}

async function useOnLost(locks: Locker): Promise<void> {
  const outlast = (lease: Lease): Promise<string> => untilAborted(lease).then(() => 'late');
  await rejects(locks.using('slow', { maxHold: 200 }, outlast), {
    code: 'LOCK_LOST',
    reason: 'maxHold',
    completed: true,
  });
  equal(await locks.using('slow', { maxHold: 200, onLost: 'return' }, outlast), 'late');
}
