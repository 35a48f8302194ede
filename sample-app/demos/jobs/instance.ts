import { setTimeout } from 'node:timers/promises';
import type { TickMessage } from './tick.message.js';
import { DemoProcess } from '../harness/demo-process.js';

/** A child process that runs the scheduled jobs. */
export class Instance extends DemoProcess {
  constructor(
    readonly number: number,
    private readonly clockAheadMs: number,
    private readonly onMessage: (from: Instance, message: TickMessage) => void,
  ) {
    super('jobs/reports', { CLOCK_AHEAD_MS: String(clockAheadMs) });
    this.child.on('message', (message: TickMessage | string) => {
      if (typeof message === 'object') onMessage(this, message);
    });
  }

  /** Kills this instance, and starts a replacement. */
  async replace(): Promise<Instance> {
    await this.killAndWait();
    return new Instance(this.number, this.clockAheadMs, this.onMessage);
  }

  /** Suspends the process for the given time, without warning it. */
  async pause(ms: number): Promise<void> {
    this.child.kill('SIGSTOP');
    await setTimeout(ms);
    this.child.kill('SIGCONT');
  }
}
