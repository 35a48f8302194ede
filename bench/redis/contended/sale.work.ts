import { closeSync, openSync, readSync, writeSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { acquireOrThrow, loadAdapter, type AdapterSettings } from '../../support/adapter.js';
import { monotonicMs } from '../../support/monotonic.js';
import { waitForStart } from '../../support/start-barrier.js';
import type { Subject } from '../../support/subject.js';

export interface SaleOptions extends Subject, AdapterSettings {
  readonly buyers: number;
  /** A file that stores the stock as one 32-bit integer. */
  readonly file: string;
}

export interface SaleResult {
  readonly sold: number;
  readonly timedOut: number;
  readonly expired: number;
  readonly elapsedMs: number;
}

/**
 * Runs concurrent buyers. Each reads the stock, waits 1 ms and writes it back decremented. If the stock is 0, the buyer
 * releases the lock immediately.
 */
export async function buy({ buyers, file, module, ...settings }: SaleOptions): Promise<SaleResult> {
  const adapter = await (await loadAdapter(module)).open(settings);
  const release = await acquireOrThrow(adapter, `warm-up ${String(process.pid)}`);
  await release();
  const fd = openSync(file, 'r+');
  let sold = 0;
  let timedOut = 0;
  let expired = 0;
  const buyer = async (): Promise<void> => {
    const releaseSale = await adapter.acquire('sale');
    if (!releaseSale) {
      timedOut++;
      return;
    }
    const stock = new Int32Array(1);
    readSync(fd, stock, 0, stock.byteLength, 0);
    const [remaining = 0] = stock;
    if (remaining > 0) {
      await pause(1);
      stock[0] = remaining - 1;
      writeSync(fd, stock, 0, stock.byteLength, 0);
      sold++;
    }
    if (!(await releaseSale())) expired++;
  };
  const startAt = await waitForStart();
  await Promise.all(Array.from({ length: buyers }, buyer));
  const elapsedMs = monotonicMs() - startAt;
  closeSync(fd);
  await adapter.close();
  return { sold, timedOut, expired, elapsedMs };
}
