import { setTimeout } from 'node:timers/promises';
import type { TickNews } from '../processes/tick.news.js';
import { Program } from '../harness/program.js';

/** A process of the service that has the jobs. */
export class Instance extends Program<'reports'> {
  constructor(
    readonly number: number,
    private readonly clockAheadMs: number,
    private readonly onNews: (from: Instance, news: TickNews) => void,
  ) {
    super('reports', { CLOCK_AHEAD_MS: String(clockAheadMs) });
    this.child.on('message', (told: TickNews | string) => {
      if (typeof told === 'object') onNews(this, told);
    });
  }

  /** Kills it, and the next one takes its place. */
  async replace(): Promise<Instance> {
    await this.end();
    return new Instance(this.number, this.clockAheadMs, this.onNews);
  }

  /** It stands still for so long, and knows nothing of it. */
  async pause(ms: number): Promise<void> {
    this.child.kill('SIGSTOP');
    await setTimeout(ms);
    this.child.kill('SIGCONT');
  }
}
