import { setTimeout as sleep } from 'node:timers/promises';
import type {
  CompareAndSwapAdapter,
  ReadResult,
  StoredRecord,
  SwapRequest,
  SwapResult,
} from '../../lib/backends/compare-and-swap/index.js';

/** How an adapter of an {@link ImitationStore} behaves. */
export interface ImitationOptions {
  /** Whether replies to swaps contain the optional `writtenAt` and `current`. */
  readonly hasFullReplies?: boolean;
  readonly canWatch?: boolean;
  /** If set, requests and replies are delayed, and some swaps are lost, duplicated or applied late. */
  readonly random?: () => number;
  /** Waits for the given number of ms. Default: a real timer. */
  readonly delay?: (ms: number) => Promise<unknown>;
  /** The longest delay of a request or a reply, in ms. Default: 1. A late swap takes 20 times as long. */
  readonly maxDelayMs?: number;
}

/** An IMITATION of a store with compare-and-swap, in the memory of this process. It stands in for no real server. */
export class ImitationStore {
  readonly records = new Map<string, StoredRecord & { readonly removeAt: number }>();
  /** The calls that have reached the store, in order. */
  readonly calls: ('read' | 'swap')[] = [];
  /** The swaps that have reached the store, so that a test can deliver one again. */
  readonly swaps: SwapRequest[] = [];
  readonly watchers = new Set<{ readonly id: string; readonly onChange: () => void }>();
  /** How far the store's clock is ahead of the real one, in ms. */
  clockOffsetMs = 0;

  get now(): number {
    return Date.now() + this.clockOffsetMs;
  }

  read(id: string): ReadResult {
    this.calls.push('read');
    return { record: this.records.get(id), now: this.now };
  }

  swap(request: SwapRequest): SwapResult {
    const { id, expectedVersion, version, text, ttlMs = Infinity } = request;
    this.calls.push('swap');
    this.swaps.push(request);
    const current = this.records.get(id);
    if (current?.version !== expectedVersion) return { outcome: 'conflict', current };
    const writtenAt = this.now;
    this.records.set(id, { version, text, writtenAt, removeAt: writtenAt + ttlMs });
    for (const watcher of this.watchers) if (watcher.id === id) watcher.onChange();
    return { outcome: 'applied', writtenAt };
  }

  /** Removes the records whose TTL has passed, as a store's cleanup would. */
  removeExpired(): void {
    for (const [id, { removeAt }] of this.records) if (removeAt <= this.now) this.records.delete(id);
  }

  createAdapter(options: ImitationOptions = {}): CompareAndSwapAdapter {
    const { hasFullReplies = false, canWatch = false, random, delay = sleep, maxDelayMs = 1 } = options;
    const travel = async (): Promise<void> => {
      if (random && random() < 0.3) await delay(random() * maxDelayMs);
    };
    const swapWithFaults = (request: SwapRequest): SwapResult => {
      const deliverLate = (): void => void delay((random?.() ?? 0) * 20 * maxDelayMs).then(() => this.swap(request));
      const fault = Math.floor((random?.() ?? 1) * 25);
      // 0: the request is lost. 1: it arrives after the adapter has given up.
      if (fault === 1) deliverLate();
      if (fault <= 1) return { outcome: 'unknown' };
      const result = this.swap(request);
      // 2: the reply is lost. 3: the driver repeats the request and gets the second reply. 4: a copy arrives late.
      if (fault === 2) return { outcome: 'unknown' };
      if (fault === 3) return this.swap(request);
      if (fault === 4) deliverLate();
      return result;
    };
    const watch: CompareAndSwapAdapter['watch'] = async (id, onChange, signal) => {
      const watcher = { id, onChange };
      this.watchers.add(watcher);
      onChange();
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      this.watchers.delete(watcher);
    };
    return {
      name: 'imitation',
      read: async (id) => {
        await travel();
        const result = this.read(id);
        await travel();
        return result;
      },
      swap: async (request) => {
        await travel();
        const result = swapWithFaults(request);
        await travel();
        return hasFullReplies ? result : { outcome: result.outcome };
      },
      ...(canWatch && { watch }),
    };
  }
}
