import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import type { Call } from './history.js';

export interface InstanceSettings {
  readonly index: number;
  readonly instanceCount: number;
  readonly backendUrl: string;
  readonly shopUrl: string;
  readonly orderIntervalMs: number;
}

/** A process that runs instance.child.mjs. */
export class Instance {
  /** The calls that have settled. */
  readonly calls: Call[] = [];
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;
  #output = '';

  constructor(settings: InstanceSettings) {
    this.#child = fork(resolve('test/faults/maintenance/instance.child.mjs'), [JSON.stringify(settings)], {
      // The test servers do not sync to disk, which causes a warning.
      execArgv: ['--no-warnings'],
      silent: true,
    });
    this.#closed = once(this.#child, 'close');
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.on('data', (chunk: Buffer) => (this.#output += chunk.toString()));
    }
    this.#child.on('message', (message: Call | string) => {
      if (typeof message !== 'string') this.calls.push(message);
    });
  }

  /** Resolves when the process has loaded its modules, so that `start()` takes effect at once. */
  async untilLoaded(): Promise<void> {
    await Promise.race([once(this.#child, 'message'), this.#closed]);
    this.assertRunning();
  }

  /** Makes the instance connect and start its traffic. */
  start(): void {
    this.#child.send('start');
  }

  assertRunning(): void {
    expect({ exitCode: this.#child.exitCode, output: this.#output }).toEqual({ exitCode: null, output: '' });
  }

  /** Ends the traffic, and checks that the process exits on its own without having printed anything. */
  async stop(): Promise<void> {
    this.assertRunning();
    this.#child.send('stop');
    await this.#closed;
    expect({ exitCode: this.#child.exitCode, output: this.#output }).toEqual({ exitCode: 0, output: '' });
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }
}
