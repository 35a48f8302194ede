import { setTimeout } from 'node:timers/promises';
import type { Transfer } from '../processes/transfer.message.js';
import type { StaleWrite } from '../processes/parent.js';
import { LEASE_MS } from '../../app/shop/shop.module.js';
import { type Ended, Instance } from './instance.js';

/** How many transfers each instance makes at the same time. */
const AT_ONCE = 4;

/** Beyond the lease that it had. */
const PAUSE_MS = 1.5 * LEASE_MS;

/** Two instances of the service, and their accidents. */
export class Bank {
  /** Who is killed is replaced in here. */
  readonly instances = [new Instance(), new Instance()];
  private readonly successors = new Map<Instance, Promise<Instance>>();
  /** What came of the transaction of the instance that was stopped. */
  staleWrite: StaleWrite | undefined;

  constructor(private readonly onEnd: (how: Ended) => void) {}

  /** Makes these transfers. In the middle of them one of the instances is stopped, or killed. */
  async make(transfers: readonly Transfer[], accident: 'stop' | 'kill'): Promise<void> {
    const next = transfers.values();
    const middle = transfers[transfers.length >> 1];
    const serve = async (first: Instance): Promise<void> => {
      let instance = first;
      for (const transfer of next) {
        // Before the transfer is sent: so there is one in whose middle the instance can stop.
        const accidentOver = transfer === middle ? this[accident](instance) : undefined;
        instance = (await this.successors.get(instance)) ?? instance;
        const [ended] = await Promise.all([instance.transfer(transfer), accidentOver]);
        this.onEnd(ended);
      }
    };
    await Promise.all(this.instances.flatMap((one) => Array.from({ length: AT_ONCE }, () => serve(one))));
  }

  /** It stands still for longer than its lease, and knows nothing of it. */
  async stop(instance: Instance): Promise<void> {
    await instance.pause();
    await setTimeout(PAUSE_MS);
    this.staleWrite = await instance.wake();
  }

  /** As a crash or the kernel would, and starts it anew. */
  async kill(instance: Instance): Promise<void> {
    const replace = async (): Promise<Instance> => {
      const successor = await instance.replace();
      this.instances.splice(this.instances.indexOf(instance), 1, successor);
      await successor.ready();
      return successor;
    };
    const successor = replace();
    this.successors.set(instance, successor);
    await successor;
  }
}
