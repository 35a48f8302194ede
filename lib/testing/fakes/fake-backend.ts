import {
  type AcquireRequest,
  type Busy,
  type Hold,
  type HoldWatcher,
  isBusy,
  type LockBackend,
  type Wish,
} from '../../core/contract/backend.js';
import { MAX_LEASE_MS } from '../../core/contract/deadline.js';
import { MemoryBackend } from '../../backends/memory/index.js';

/** What a test says about keys. */
export interface FakeKeys {
  /** In the order in which they were taken. */
  readonly acquired: string[];
  readonly busy: Set<string>;
}

/** It has the key alone: those who share one are kept out, too. */
const SOMEBODY_ELSE = {
  owner: 'somebody else',
  mode: 'exclusive',
  permits: undefined,
  leaseMs: MAX_LEASE_MS,
  turns: 1,
} as const;

interface Held {
  readonly key: string;
  readonly owner: string;
  watcher?: HoldWatcher;
}

/** The memory store, with a second process that a test moves about in it. */
export class FakeBackend implements LockBackend {
  readonly name = 'fake';
  readonly waits = false;
  readonly shares = true;
  /** No hand-over: each grant is to be seen. */
  readonly maxTurns = 1;
  readonly #memory = new MemoryBackend();
  readonly marks = this.#memory.marks;
  readonly #holds = new Set<Held>();

  constructor(private readonly keys: FakeKeys) {}

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const { key, owner } = request;
    if (this.keys.busy.has(key)) {
      const other = await this.#memory.acquire({ ...request, ...SOMEBODY_ELSE });
      // Those who share it at present may finish, and nobody else begins.
      if (isBusy(other)) return other;
    }
    const answer = await this.#memory.acquire(request);
    if (isBusy(answer)) return answer;
    this.keys.acquired.push(key);
    const held: Held = { key, owner };
    this.#holds.add(held);
    return {
      ...answer,
      watch: (watcher) => {
        held.watcher = watcher;
      },
      release: (how) => {
        this.#holds.delete(held);
        return answer.release(how);
      },
    };
  }

  freed(key: string, signal: AbortSignal, since?: number, wish?: Wish): Promise<void> {
    return this.#memory.freed(key, signal, since, this.keys.busy.has(key) ? undefined : wish);
  }

  abandon(...back: Parameters<MemoryBackend['abandon']>): Promise<void> {
    return this.#memory.abandon(...back);
  }

  ping(): Promise<void> {
    return this.#memory.ping();
  }

  /** Somebody else goes. */
  free(key: string): void {
    void this.#memory.abandon(key, SOMEBODY_ELSE.owner);
  }

  /** The sessions of all who rely on it end. */
  lose(key: string): void {
    for (const held of [...this.#holds]) {
      if (held.key !== key || !held.watcher) continue;
      this.#holds.delete(held);
      void this.#memory.abandon(key, held.owner);
      held.watcher.ended('session');
    }
  }
}
