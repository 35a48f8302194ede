import type { LockOptions, UsingOptions } from '../../../lib/core/index.js';
import { CommandChild } from './command-child.js';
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

/** The commands of contender.child.mjs. */
interface Commands {
  ready(): undefined;
  acquire(input: { key: string; options: LockOptions }): GrantInfo;
  work(input: { key: string; options: UsingOptions; blockMs: number }): WorkRun;
  startIndependentWaiters(input: { keys: readonly string[]; callers: number; options: UsingOptions }): undefined;
  startLocalWaiters(input: { key: string; callers: number; options: UsingOptions }): undefined;
  watch(): undefined;
  watched(): WatchResult;
  heldUntil(): string;
  release(): unknown;
}

/** A child process with its own Locker. A test can kill or pause it with real signals. */
export class Contender {
  private constructor(private readonly child: CommandChild<Commands>) {}

  static async start(url: string): Promise<Contender> {
    const child = new CommandChild<Commands>('test/support/processes/contender.child.mjs', [url]);
    await child.call('ready');
    return new Contender(child);
  }

  get pid(): number {
    return this.child.pid;
  }

  acquire(key: string, options: LockOptions): Promise<GrantInfo> {
    return this.child.call('acquire', { key, options });
  }

  /** Calls `using()` with a callback that blocks the event loop for `blockMs`. */
  work(key: string, options: UsingOptions, blockMs = 0): Promise<WorkRun> {
    return this.child.call('work', { key, options, blockMs });
  }

  /** Starts `callers` waiters for each key. They share the backend connection, but no local queue. */
  async startIndependentWaiters(
    keys: readonly string[],
    callers: number,
    options: { lease: number; wait: number },
  ): Promise<void> {
    await this.child.call('startIndependentWaiters', { keys, callers, options });
  }

  /** Starts `callers` waiters in the process's local queue for the key. */
  async startLocalWaiters(key: string, callers: number, options: { lease: number; wait: number }): Promise<void> {
    await this.child.call('startLocalWaiters', { key, callers, options });
  }

  /** Makes the process call `assertHeld()` continuously from now on. */
  async watch(): Promise<void> {
    await this.child.call('watch');
  }

  /** Resolves when `assertHeld()` has thrown. */
  watched(): Promise<WatchResult> {
    return this.child.call('watched');
  }

  /**
   * Returns the time until which the process relies on its lease, on the clock of `Granted.at`, or 0 if the lease is
   * lost.
   */
  async heldUntil(): Promise<bigint> {
    return BigInt(await this.child.call('heldUntil'));
  }

  release(): Promise<unknown> {
    return this.child.call('release');
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    signalTree(this.child.process, signal);
  }

  /** Kills the process with SIGKILL, so that it cannot clean up. */
  async kill(): Promise<void> {
    await this.child.stop();
  }
}
