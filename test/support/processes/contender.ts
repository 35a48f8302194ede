import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { LockOptions, UsingOptions } from '../../../lib/core/index.js';
import { signalTree } from './signal-tree.js';

export interface GrantInfo {
  readonly token: string;
  /** CLOCK_MONOTONIC in ns, which all processes on a machine share. */
  readonly at: string;
  /** The wall-clock time at which the holder could start its work. */
  readonly wallMs: number;
}

export interface WatchResult {
  /** The start time of the last `assertHeld()` call that did not throw, in ns. */
  readonly lastHeld: string;
  readonly threwAt: string;
  readonly code: string;
}

/**
 * One call of `using()`. Only `outcome` is set if the callback never started. Times use the clock of
 * {@link GrantInfo.at}.
 */
export interface WorkRun {
  /** `resolved`, or the code of the error. */
  readonly outcome: string;
  readonly token?: string;
  /** `lease.remainingMs` at the first line of the callback. */
  readonly remainingMs?: number;
  readonly startedAt?: string;
  readonly endedAt?: string;
}

interface Reply {
  readonly id?: number;
  readonly output?: unknown;
  readonly error?: string;
}

/** A child process with its own Locker. A test can kill or pause it with real signals. */
export class Contender {
  readonly #pendingCalls = new Map<number, (reply: Reply) => void>();
  #nextCallId = 0;

  private constructor(private readonly child: ChildProcess) {
    child.on('message', (reply: Reply) => {
      this.#pendingCalls.get(reply.id ?? -1)?.(reply);
    });
    child.once('exit', () => {
      for (const settle of this.#pendingCalls.values()) settle({ error: 'the process has exited' });
    });
  }

  static async start(url: string): Promise<Contender> {
    // The child loads the built package, because it has no Jest to compile TypeScript.
    const child = fork(join(process.cwd(), 'test/support/processes/contender.child.mjs'), [url], { execArgv: [] });
    await once(child, 'message');
    return new Contender(child);
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  acquire(key: string, options: LockOptions): Promise<GrantInfo> {
    return this.#call('acquire', { key, options }) as Promise<GrantInfo>;
  }

  /** Calls `using()` with a callback that blocks the event loop for `blockMs`. */
  work(key: string, options: UsingOptions, blockMs = 0): Promise<WorkRun> {
    return this.#call('work', { key, options, blockMs }) as Promise<WorkRun>;
  }

  /** Starts `callers` waiters for each key. They share the backend connection, but no local queue. */
  async startIndependentWaiters(
    keys: readonly string[],
    callers: number,
    options: { lease: number; wait: number },
  ): Promise<void> {
    await this.#call('startIndependentWaiters', { keys, callers, options });
  }

  /** Starts `callers` waiters in the process's local queue for the key. */
  async startLocalWaiters(key: string, callers: number, options: { lease: number; wait: number }): Promise<void> {
    await this.#call('startLocalWaiters', { key, callers, options });
  }

  /** Makes the process call `assertHeld()` continuously from now on. */
  async watch(): Promise<void> {
    await this.#call('watch');
  }

  /** Resolves when `assertHeld()` has thrown. */
  watched(): Promise<WatchResult> {
    return this.#call('watched') as Promise<WatchResult>;
  }

  /**
   * Returns the time until which the process relies on its lease, on the clock of `Granted.at`, or 0 if the lease is
   * lost.
   */
  async heldUntil(): Promise<bigint> {
    return BigInt((await this.#call('heldUntil')) as string);
  }

  release(): Promise<unknown> {
    return this.#call('release');
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    signalTree(this.child, signal);
  }

  /** Kills the process with SIGKILL, so that it cannot clean up. */
  async kill(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    this.child.kill('SIGKILL');
    await once(this.child, 'exit');
  }

  #call(command: string, input?: unknown): Promise<unknown> {
    const id = this.#nextCallId++;
    return new Promise((resolve, reject) => {
      this.#pendingCalls.set(id, ({ output, error }) => {
        this.#pendingCalls.delete(id);
        if (error === undefined) resolve(output);
        else reject(new Error(`${command}: ${error}`));
      });
      this.child.send({ id, command, input });
    });
  }
}
