import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import type { ProcessStatus } from './parent.js';

/** The time allowed for a graceful shutdown, after which the process is killed. */
const SHUTDOWN_TIMEOUT_MS = 10_000;

/** A child process that runs `<entry>.main.ts`. The entry is a path in `demos`, such as `cache/rates`. */
export class DemoProcess {
  protected readonly child: ChildProcess;

  /** Starts the process. Its output goes to stderr, because stdout is reserved for the demo's result. */
  constructor(
    private readonly entry: string,
    env: Record<string, string>,
  ) {
    this.child = fork(new URL(`../${entry}.main.js`, import.meta.url), {
      env: { ...process.env, ...env },
      stdio: ['ignore', 2, 2, 'ipc'],
    });
  }

  /** Resolves when the process is ready for requests. */
  async ready(): Promise<void> {
    await this.waitForStatus('ready');
  }

  protected get hasExited(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  /** Resolves with the next of the expected messages. Rejects if the process exits first, or has already exited. */
  protected waitForStatus<T extends ProcessStatus>(...expected: readonly T[]): Promise<T> {
    return new Promise((resolve, reject) => {
      const onMessage = (message: unknown): void => {
        if (!expected.includes(message as T)) return;
        removeListeners();
        resolve(message as T);
      };

      const onExit = (): void => {
        removeListeners();
        const { exitCode, signalCode } = this.child;
        const cause = signalCode === null ? `code ${String(exitCode)}` : `signal ${signalCode}`;
        const statuses = expected.map((status) => `"${status}"`).join(' or ');
        reject(
          new Error(
            `The ${this.entry} process exited with ${cause} before it reported ${statuses}. See its output above.`,
          ),
        );
      };

      const removeListeners = (): void => {
        this.child.off('message', onMessage).off('exit', onExit);
      };

      if (this.hasExited) onExit();
      else this.child.on('message', onMessage).on('exit', onExit);
    });
  }

  kill(): void {
    this.child.kill('SIGKILL');
  }

  protected async killAndWait(): Promise<void> {
    if (this.hasExited) return;
    const exited = once(this.child, 'exit');
    this.kill();
    await exited;
  }

  /** Shuts the process down gracefully, and waits until it has exited. */
  async stop(): Promise<void> {
    if (this.hasExited) return;
    const exited = once(this.child, 'exit');
    this.child.kill('SIGTERM');
    const killTimer = setTimeout(() => {
      this.kill();
    }, SHUTDOWN_TIMEOUT_MS);
    await exited;
    clearTimeout(killTimer);
  }
}
