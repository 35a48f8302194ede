// Additions to `nestjs-locked/core`, except for claims.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import {
  currentLeases,
  type LeaseSet,
  LockBackendError,
  Locker,
  LockLostError,
  LockTimeoutError,
  type OnUnavailable,
  type Settings,
  type UnavailableOption,
} from 'nestjs-locked/core';
import { memory } from 'nestjs-locked/memory';
import { poll } from './poll.js';
import { createUnavailableBackend } from './unavailable-backend.js';

const logger = { warn: () => undefined };

export async function useCore(): Promise<void> {
  await Promise.all([useSeveralKeys(), useReentrant(), useOnUnavailable()]);
  const lost = new LockLostError('expired', { completed: true });
  const { code, status, completed } = lost.extensions;
  deepEqual([code, status, completed], ['LOCK_LOST', lost.status, true]);
  equal(new LockTimeoutError(10, { isOwnContext: true }).code, 'LOCK_TIMEOUT');
}

async function useSeveralKeys(): Promise<void> {
  const locks = new Locker(memory({ singleProcess: true }));
  await locks.using(['account:1', 'account:2'], async () => {
    const held: LeaseSet = currentLeases();
    deepEqual(held.leases.map(({ key }) => key).sort(), ['account:1', 'account:2']);
    const holder = await poll('the holder', async () => (await locks.inspect('account:1')).holders[0]);
    deepEqual(holder.otherKeys, ['account:2']);
  });
  await locks.close();
}

async function useReentrant(): Promise<void> {
  const locks = new Locker(memory({ singleProcess: true }), { reentrant: false, logger });
  await locks.using('order', async ({ token }) => {
    equal(await locks.using('order', { reentrant: true }, (lease) => lease.token), token);
    await rejects(
      locks.using('order', { wait: '20ms' }, () => undefined),
      LockTimeoutError,
    );
  });
  await locks.close();
}

async function useOnUnavailable(): Promise<void> {
  const locks = new Locker(createUnavailableBackend(), { wait: 0, logger });
  const work = (): number => 1;

  const skipped: number | undefined = await locks.using('report', { onUnavailable: 'skip' }, work);
  equal(skipped, undefined);
  const fallback: number | string = await locks.using(['a', 'b'], { onUnavailable: (error) => error.code }, work);
  equal(fallback, 'LOCK_BACKEND');
  await rejects(locks.using('report', { onUnavailable: 'throw' }, work), LockBackendError);

  const onUnavailable: OnUnavailable<[]> = (error) => error instanceof LockBackendError;
  const option: UnavailableOption = { onUnavailable };
  const settings: Settings = locks.prepare({ ...option, reentrant: false });
  ok(settings.onUnavailable !== undefined && settings.reentrant === false);
  equal(await locks.run('report', settings, work), true);
  await locks.close();
}
