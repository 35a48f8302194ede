// One process inspects and revokes the locks of another.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { LockService } from 'nestjs-locked';
import { poll, POSTGRES_URL, startApp, untilAborted } from './support.js';

export async function useOperations(): Promise<void> {
  const options = { backend: POSTGRES_URL, namespace: 'operations', wait: '60s', operationTimeout: '10s' } as const;
  const apps = [await startApp({ ...options, instance: 'pod-1' }), await startApp(options)] as const;
  const [worker, admin] = [apps[0].get(LockService), apps[1].get(LockService)];

  // The holder of `order` waits for `stock`, and another caller waits for `order`.
  const stock = await worker.acquire('stock', { label: 'stock', method: 'Stock.count' });
  const ordering = worker.using('order', () => worker.using('stock', () => 'placed'));
  const reading = worker.using('order', () => 'read');

  const chain = await poll('the blocking chain', async () => (await admin.list()).chains[0]);
  deepEqual(
    chain.links.map(({ key }) => key),
    ['operations:order', 'operations:stock'],
  );
  const { locks, gaps } = await admin.list({ prefix: 'stock' });
  deepEqual([locks.map(({ key }) => key), gaps], [['operations:stock'], []]);

  const holder = await poll('the holder', async () => (await admin.inspect('stock')).holders[0]);
  deepEqual([holder.instance, holder.label, holder.method], ['pod-1', 'stock', 'Stock.count']);
  equal(holder.token, String(stock.token));

  await admin.revoke('stock', { id: holder.id, reason: 'It hangs' });
  await untilAborted(stock);
  await rejects(async () => stock.assertHeld(), { code: 'LOCK_LOST', reason: 'forced' });
  await stock.release();
  deepEqual(await Promise.all([ordering, reading]), ['placed', 'read']);

  await useReadLock(worker, admin);
  for (const app of apps) await app.close();
}

async function useReadLock(worker: LockService, admin: LockService): Promise<void> {
  const older = await worker.acquire('catalog', { mode: 'shared' });
  const { id } = await poll('the reader', async () => (await admin.inspect('catalog')).holders[0]);
  const newer = await worker.acquire('catalog', { mode: 'shared' });

  const { outcome, hasNewerReaders } = await admin.revoke('catalog', { id, reason: 'It hangs' });
  deepEqual([outcome, hasNewerReaders], ['unknownHolder', true]);
  deepEqual([older.signal.aborted, newer.signal.aborted], [false, false]);
  for (const lease of [older, newer]) await lease.release();
}
