import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

const CHILD = join(process.cwd(), 'test/faults/fleet/refresh.child.mjs');
const PROCESSES = 4;

/** A message from a child process about one cache key. */
interface ChildMessage {
  readonly key: string;
  readonly type: 'requested' | 'loading' | 'resolved' | 'error';
  readonly values?: readonly unknown[];
  readonly cause?: string;
}

/** The result after all callers have requested one key. */
export interface RequestResult {
  /** The number of loads that were started. */
  loads: number;
  /** The distinct values that the callers received. */
  readonly values: Set<unknown>;
  /** The timeouts and lost leases that the processes reported. Each can cause one more load. */
  readonly errors: string[];
}

interface RequestOptions {
  /** Callers in each process. */
  readonly callers: number;
  /** A load lasts until all callers have made their request, or until all their calls have resolved. */
  readonly loadsUntil: 'requested' | 'resolved';
  /** Kills the first process that starts a load. */
  readonly killsFirstLoader?: boolean;
}

/** Opens when every process that is still alive has arrived. */
class Barrier {
  readonly #arrived = new Set<ChildProcess>();
  readonly opened: Promise<void>;
  #resolve!: () => void;

  constructor(private readonly alive: () => readonly ChildProcess[]) {
    this.opened = new Promise((resolve) => (this.#resolve = resolve));
  }

  arrive(child: ChildProcess): void {
    this.#arrived.add(child);
    this.check();
  }

  check(): void {
    if (this.alive().every((child) => this.#arrived.has(child))) this.#resolve();
  }
}

/** Four processes that share a cache. */
export class RefreshFleet {
  #children: readonly ChildProcess[] = [];
  readonly #listeners = new Map<string, (child: ChildProcess, message: ChildMessage) => void>();

  private constructor(private readonly urls: readonly [locks: string, cache: string]) {}

  static async start(locks: string, cache: string): Promise<RefreshFleet> {
    const fleet = new RefreshFleet([locks, cache]);
    await fleet.#startMissingProcesses();
    return fleet;
  }

  /**
   * Makes all callers request the key concurrently. Resolves when all their calls have resolved and a load has
   * finished.
   */
  async request(
    key: string,
    { callers, loadsUntil, killsFirstLoader = false }: RequestOptions,
  ): Promise<RequestResult> {
    const result: RequestResult = { loads: 0, values: new Set(), errors: [] };
    const alive = (): readonly ChildProcess[] => this.#children;
    const barriers = { requested: new Barrier(alive), resolved: new Barrier(alive) };
    // After an error, a process may wait for the load instead of returning the old value. The load must then finish
    // without waiting for that process.
    let signalError: () => void = () => undefined;
    const errorReported = new Promise<void>((resolve) => (signalError = resolve));
    const loaded = new Promise<void>((resolve) => {
      this.#listeners.set(key, (child, { type, values = [], cause = '' }) => {
        for (const value of values) result.values.add(value);
        if (type === 'error') {
          result.errors.push(cause);
          signalError();
          return;
        }
        if (type !== 'loading') {
          barriers[type].arrive(child);
          return;
        }
        const value = `load ${++result.loads}`;
        const finishLoad = async (): Promise<void> => {
          await Promise.race([barriers[loadsUntil].opened, errorReported]);
          if (killsFirstLoader && value === 'load 1') {
            await this.#kill(child);
            barriers.resolved.check();
          } else {
            child.send({ command: 'loaded', key, value });
            resolve();
          }
        };
        void finishLoad();
      });
    });
    const options = { fresh: '5m', stale: '1h', lease: killsFirstLoader ? '3s' : '10s' };
    for (const child of this.#children) child.send({ command: 'request', key, callers, options });
    await Promise.all([loaded, barriers.resolved.opened]);
    await this.#startMissingProcesses();
    return result;
  }

  /** Shuts all processes down gracefully, which lets their background loads finish. */
  async close(): Promise<void> {
    const exits = this.#children.map(async (child) => {
      const exited = once(child, 'exit');
      child.send({ command: 'close' });
      await exited;
    });
    await Promise.all(exits);
    this.#children = [];
  }

  /** Cleans up after a failed test. */
  kill(): void {
    for (const child of this.#children) child.kill('SIGKILL');
  }

  async #startMissingProcesses(): Promise<void> {
    const missing = PROCESSES - this.#children.length;
    const added = Array.from({ length: missing }, () => fork(CHILD, this.urls, { execArgv: ['--no-warnings'] }));
    this.#children = [...this.#children, ...added];
    await Promise.all(added.map((child) => once(child, 'message')));
    for (const child of added)
      child.on('message', (message: ChildMessage) => this.#listeners.get(message.key)?.(child, message));
  }

  async #kill(child: ChildProcess): Promise<void> {
    const exited = once(child, 'exit');
    child.kill('SIGKILL');
    await exited;
    this.#children = this.#children.filter((other) => other !== child);
  }
}
