import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { withChildSeed } from '../rounds.js';
import { startTogether } from '../servers/start-together.js';
import { CLIENT_PROGRAMS } from './client-programs.js';

export interface ClientSettings {
  readonly client: keyof typeof CLIENT_PROGRAMS;
  readonly url: string;
  /** The polling interval for a busy key. nestjs-locked ignores it. */
  readonly retryMs?: number;
  readonly jitterMs?: number;
  /** redis-py only. `null` creates a lock that never expires. */
  readonly leaseMs?: number | null;
  /** kazoo only. Uses kazoo's default node names instead of Curator-compatible ones. */
  readonly stock?: true;
  /** nestjs-locked only, as is `compat`. */
  readonly foreignRetry?: number;
  readonly compat?: 'redlock';
  /** nestjs-locked and Curator only. */
  readonly recipe?: 'read-write-lock';
}

/** Each of `workers` concurrent callers accesses `file` `times` times. Only the lock protects the file. */
interface FileWorkload {
  readonly key: string;
  readonly file: string;
  readonly workers: number;
  readonly times: number;
}

/** The result of acquiring a key in a loop. */
export interface ContentionResult {
  /** The number of grants per worker. */
  readonly grants: readonly number[];
  /** The longest time without a grant to this process, in ms. */
  readonly longestMs: number;
  /** The process's largest timer delay, in ms. */
  readonly delayMs: number;
}

interface Reply {
  readonly id?: number;
  readonly output?: unknown;
  readonly error?: string;
}

/**
 * A child process that runs one lock client. All clients store a lock at `mutex:<key>` in Redis, or under `/shared` in
 * ZooKeeper.
 */
export class LockProcess {
  readonly #pendingCalls = new Map<number, (reply: Reply) => void>();
  #nextCallId = 0;
  /** The acquisitions that have not been released, by key. Each resolves with whether the lock was granted. */
  readonly #acquisitions = new Map<string, Promise<boolean>>();

  private constructor(private readonly child: ChildProcessByStdio<Writable, Readable, null>) {
    createInterface({ input: child.stdout }).on('line', (line) => {
      const reply = JSON.parse(line) as Reply;
      this.#pendingCalls.get(reply.id ?? -1)?.(reply);
    });
    child.once('exit', () => {
      for (const settle of this.#pendingCalls.values()) settle({ error: 'the process has exited' });
    });
  }

  /** Starts the processes concurrently, and resolves when all of them are ready. */
  static start(...settings: readonly ClientSettings[]): Promise<LockProcess[]> {
    return startTogether(settings.map((entry, index) => LockProcess.#startOne(entry, withChildSeed(index))));
  }

  static async #startOne(settings: ClientSettings, env: NodeJS.ProcessEnv): Promise<LockProcess> {
    const [program = '', ...args] = await CLIENT_PROGRAMS[settings.client]();
    const child = spawn(program, [...args, JSON.stringify(settings)], { env, stdio: ['pipe', 'pipe', 'inherit'] });
    const started = new LockProcess(child);
    await new Promise<void>((resolve, reject) => {
      started.#pendingCalls.set(-1, ({ error }) => {
        started.#pendingCalls.delete(-1);
        if (error === undefined) resolve();
        else reject(new Error(`${settings.client}: ${error}`));
      });
    });
    return started;
  }

  /** @returns whether the lock was granted within `waitMs`. With 0, the client tries only once. */
  acquire(key: string, waitMs: number, mode?: 'shared'): Promise<boolean> {
    const isGranted = this.#call('acquire', { key, waitMs, mode }) as Promise<boolean>;
    this.#acquisitions.set(key, isGranted);
    return isGranted;
  }

  release(key: string): Promise<unknown> {
    this.#acquisitions.delete(key);
    return this.#call('release', { key });
  }

  /** Releases all locks. Waits for pending acquisitions, and releases those too. */
  async releaseAll(): Promise<void> {
    await Promise.all([...this.#acquisitions].map(async ([key, isGranted]) => (await isGranted) && this.release(key)));
    this.#acquisitions.clear();
  }

  /** Repeatedly appends the client's name to `file`, with a read-modify-write under the lock. */
  appendName(input: FileWorkload): Promise<unknown> {
    return this.#call('appendName', input);
  }

  /**
   * Repeatedly reads `file` twice under a shared lock.
   *
   * @returns how often the file changed between the two reads
   */
  read(input: FileWorkload): Promise<number> {
    return this.#call('read', input) as Promise<number>;
  }

  /** Has `workers` concurrent callers acquire the key in a loop for `ms`. Each pauses for `restMs` after a release. */
  contend(input: {
    key: string;
    workers: number;
    ms: number;
    holdMs: number;
    restMs: number;
  }): Promise<ContentionResult> {
    return this.#call('contend', input) as Promise<ContentionResult>;
  }

  async stop(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    this.child.stdin.end();
    await once(this.child, 'exit');
  }

  #call(command: string, input: object): Promise<unknown> {
    const id = this.#nextCallId++;
    return new Promise((resolve, reject) => {
      this.#pendingCalls.set(id, ({ output, error }) => {
        this.#pendingCalls.delete(id);
        if (error === undefined) resolve(output);
        else reject(new Error(`${command}: ${error}`));
      });
      this.child.stdin.write(`${JSON.stringify({ id, command, input })}\n`);
    });
  }
}
