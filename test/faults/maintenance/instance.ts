import { Child } from '../../support/processes/child.js';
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
  readonly #child: Child<Call | 'loaded' | 'done', 'start' | 'stop'>;

  constructor(settings: InstanceSettings) {
    this.#child = new Child('test/faults/maintenance/instance.child.mjs', [JSON.stringify(settings)], {
      // The test servers do not sync to disk, which causes a warning.
      execArgv: ['--no-warnings'],
      silent: true,
    });
  }

  /** The calls that have settled. */
  get calls(): Call[] {
    return this.#child.messages.filter((message) => typeof message !== 'string');
  }

  /** Resolves when the process has loaded its modules, so that `start()` takes effect at once. */
  async untilLoaded(): Promise<void> {
    await this.#child.receive();
    this.assertRunning();
  }

  /** Makes the instance connect and start its traffic. */
  start(): void {
    this.#child.send('start');
  }

  assertRunning(): void {
    const { isRunning, output } = this.#child;
    expect({ isRunning, output }).toEqual({ isRunning: true, output: '' });
  }

  /** Ends the traffic, and checks that the process exits on its own without having printed anything. */
  async stop(): Promise<void> {
    this.assertRunning();
    this.#child.send('stop');
    const { code } = await this.#child.exited;
    expect({ code, output: this.#child.output }).toEqual({ code: 0, output: '' });
  }

  async kill(): Promise<void> {
    await this.#child.stop();
  }
}
