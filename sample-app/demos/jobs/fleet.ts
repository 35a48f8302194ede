import type { TickMessage } from './tick.message.js';
import { Instance } from './instance.js';

/** The clock offset of each instance, in ms. */
const CLOCK_OFFSETS_MS = [0, 0, 0, 700];

/** All instances of the service. */
export class Fleet {
  private instances: Instance[];
  private isClosing = false;

  /** Called for every tick message from an instance. */
  onMessage: (from: Instance, message: TickMessage) => void = () => undefined;

  private constructor() {
    this.instances = CLOCK_OFFSETS_MS.map(
      (aheadMs, i) =>
        new Instance(i + 1, aheadMs, (from, message) => {
          this.onMessage(from, message);
        }),
    );
    // Kill the instances before the runner's own exit handler removes the temporary folder that they write to.
    process.prependOnceListener('exit', this.kill);
  }

  /** Starts all instances, and resolves when they are ready. */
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

  /** Kills an instance to simulate a crash, and starts a replacement. */
  async restart(victim: Instance): Promise<void> {
    const next = await victim.replace();
    this.instances = this.instances.map((instance) => (instance === victim ? next : instance));
    // If close() ran in the meantime, it missed the new instance.
    await (this.isClosing ? next.stop() : next.ready());
  }

  async close(): Promise<void> {
    this.isClosing = true;
    await Promise.all(this.instances.map((instance) => instance.stop()));
    process.off('exit', this.kill);
  }

  /** Kills all instances if the runner exits early. */
  private readonly kill = (): void => {
    for (const instance of this.instances) instance.kill();
  };
}
