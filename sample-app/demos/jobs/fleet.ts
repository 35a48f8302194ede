import type { TickNews } from '../processes/tick.news.js';
import { Instance } from './instance.js';

/** How far the clock of each instance is ahead, in ms. */
const CLOCKS = [0, 0, 0, 700];

/** All instances of the service. */
export class Fleet {
  private instances: Instance[];
  private isClosing = false;

  /** Hears what the instances tell. */
  onNews: (from: Instance, news: TickNews) => void = () => undefined;

  private constructor() {
    this.instances = CLOCKS.map(
      (aheadMs, i) =>
        new Instance(i + 1, aheadMs, (from, news) => {
          this.onNews(from, news);
        }),
    );
    // Before the runner's own clean-up, so that nobody writes into the folder it removes.
    process.prependOnceListener('exit', this.kill);
  }

  /** Resolves when all of them serve. */
  static async start(): Promise<Fleet> {
    const fleet = new Fleet();
    try {
      await Promise.all(fleet.instances.map((instance) => instance.ready()));
      return fleet;
    } catch (error) {
      await fleet.close();
      throw error;
    }
  }

  /** Kills an instance as a crash or the kernel would, and starts it anew. */
  async restart(victim: Instance): Promise<void> {
    const next = await victim.replace();
    this.instances = this.instances.map((instance) => (instance === victim ? next : instance));
    // Whoever closed it meanwhile did not see this one.
    await (this.isClosing ? next.stop() : next.ready());
  }

  async close(): Promise<void> {
    this.isClosing = true;
    await Promise.all(this.instances.map((instance) => instance.stop()));
    process.off('exit', this.kill);
  }

  /** For a runner that ends early. */
  private readonly kill = (): void => {
    for (const instance of this.instances) instance.kill();
  };
}
