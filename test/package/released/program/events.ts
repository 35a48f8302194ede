// Locked listeners of `@OnEvent`.
import { deepEqual } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Locked, LockService } from 'nestjs-locked';
import { MEMORY_URL, startApp } from './support.js';

interface Sale {
  readonly sku: string;
  readonly count: number;
}

@Injectable()
class StockListener {
  readonly counts: number[] = [];

  @OnEvent('sold', { suppressErrors: false })
  @Locked('stock:<sale.sku>')
  async onSold(sale: Sale): Promise<number> {
    this.counts.push(sale.count);
    return sale.count;
  }
}

export async function useEvents(): Promise<void> {
  const metadata = { imports: [EventEmitterModule.forRoot()], providers: [StockListener] };
  const app = await startApp({ backend: MEMORY_URL, wait: 10 }, metadata);
  const [events, locks, { counts }] = [app.get(EventEmitter2), app.get(LockService), app.get(StockListener)];

  // The events outlast the module's `wait`, and keep their order.
  const lease = await locks.acquire('stock:a');
  events.emit('sold', { sku: 'a', count: 1 });
  const results = events.emitAsync('sold', { sku: 'a', count: 2 });
  await sleep(50);
  deepEqual(counts, []);
  await lease.release();
  deepEqual([await results, counts], [[2], [1, 2]]);

  // The listener joins the lease of a publisher that awaits it.
  await locks.using('stock:a', async () => {
    deepEqual(await events.emitAsync('sold', { sku: 'a', count: 3 }), [3]);
  });
  await app.close();
}
