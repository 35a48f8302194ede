import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import type { Told } from '../processes/parent.js';

/** How long a process may take to end by itself. */
const GOODBYE_MS = 10_000;

/** A child process that runs `processes/<role>.main.ts`. */
export class Program<Role extends string> {
  protected readonly child: ChildProcess;

  /** Forks; what it prints goes to stderr, because stdout belongs to the result. */
  constructor(
    protected readonly role: Role,
    env: Record<string, string>,
  ) {
    this.child = fork(new URL(`../processes/${role}.main.js`, import.meta.url), {
      env: { ...process.env, ...env },
      stdio: ['ignore', 2, 2, 'ipc'],
    });
  }

  /** Resolves when it serves. */
  async ready(): Promise<void> {
    await this.told('ready');
  }

  protected get hasEnded(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  protected told<T extends Told>(...awaited: readonly T[]): Promise<T> {
    return new Promise((resolve, reject) => {
      const hear = (told: unknown): void => {
        if (!awaited.includes(told as T)) return;
        end();
        resolve(told as T);
      };
      const die = (): void => {
        end();
        reject(
          new Error(`The ${this.role} process ended before it was ${awaited.join(' or ')}; see above what it said.`),
        );
      };
      const end = (): void => {
        this.child.off('message', hear).off('exit', die);
      };
      this.child.on('message', hear).on('exit', die);
    });
  }

  /** kill -9. */
  kill(): void {
    this.child.kill('SIGKILL');
  }

  /** Kills it, and waits until it has ended. */
  protected async end(): Promise<void> {
    if (this.hasEnded) return;
    const gone = once(this.child, 'exit');
    this.kill();
    await gone;
  }

  /** Asks it to shut down in order, and waits until it has ended. */
  async stop(): Promise<void> {
    if (this.hasEnded) return;
    const gone = once(this.child, 'exit');
    this.child.kill('SIGTERM');
    const impatience = setTimeout(() => {
      this.kill();
    }, GOODBYE_MS);
    await gone;
    clearTimeout(impatience);
  }
}
