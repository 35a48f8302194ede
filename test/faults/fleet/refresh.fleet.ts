import { join } from 'node:path';
import { Child } from '../../support/processes/child.js';

const CHILD = join(process.cwd(), 'test/faults/fleet/refresh.child.mjs');
const PROCESSES = 4;

/** A message from a child process about one cache key. */
interface ChildMessage {
  readonly key: string;
  readonly type: 'requested' | 'loading' | 'resolved' | 'error';
  readonly values?: readonly unknown[];
  readonly cause?: string;
}

type Instance = Child<ChildMessage | 'ready'>;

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
  readonly #arrived = new Set<Instance>();
  readonly opened: Promise<void>;
  #resolve!: () => void;

  constructor(private readonly alive: () => readonly Instance[]) {
    this.opened = new Promise((resolve) => (this.#resolve = resolve));
  }

  arrive(child: Instance): void {
    this.#arrived.add(child);
    this.check();
  }

  check(): void {
    if (this.alive().every((child) => this.#arrived.has(child))) this.#resolve();
  }
}

/** Four processes that share a cache. */
export class RefreshFleet {
  #children: readonly Instance[] = [];
  readonly #listeners = new Map<string, (child: Instance, message: ChildMessage) => void>();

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
    const alive = (): readonly Instance[] => this.#children;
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
    for (const child of this.#children) child.send({ command: 'close' });
    await Promise.all(this.#children.map((child) => child.exited));
    this.#children = [];
  }

  /** Cleans up after a failed test. */
  async kill(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.stop()));
  }

  async #startMissingProcesses(): Promise<void> {
    const missing = PROCESSES - this.#children.length;
    const added = Array.from(
      { length: missing },
      (): Instance => new Child(CHILD, this.urls, { execArgv: ['--no-warnings'] }),
    );
    this.#children = [...this.#children, ...added];
    await Promise.all(added.map((child) => child.receive()));
    for (const child of added) {
      child.onMessage((message) => {
        if (message !== 'ready') this.#listeners.get(message.key)?.(child, message);
      });
    }
  }

  async #kill(child: Instance): Promise<void> {
    await child.stop();
    this.#children = this.#children.filter((other) => other !== child);
  }
}
