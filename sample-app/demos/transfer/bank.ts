import { setTimeout } from 'node:timers/promises';
import type { Transfer } from './transfer.message.js';
import type { StaleWrite } from '../harness/parent.js';
import { SHORT_LEASE_MS } from '../harness/short-lease.js';
import { type TransferResult, Instance } from './instance.js';

/** The number of concurrent transfers per instance. */
const CONCURRENCY = 4;

/** Long enough for the paused instance's lease to expire. */
const PAUSE_MS = 1.5 * SHORT_LEASE_MS;

/** Runs transfers on two instances of the accounts service, and injects faults. */
export class Bank {
  /** A killed instance is replaced in this array. */
  readonly instances = [new Instance(), new Instance()];
  private readonly replacements = new Map<Instance, Promise<Instance>>();
  /** The outcome of the paused instance's transaction. */
  staleWrite: StaleWrite | undefined;

  constructor(private readonly onResult: (result: TransferResult) => void) {}

  /** Runs the transfers. Halfway through, one instance is paused or killed. */
  async run(transfers: readonly Transfer[], fault: 'pause' | 'kill'): Promise<void> {
    const queue = transfers.values();
    const middle = transfers[transfers.length >> 1];

    const runQueue = async (first: Instance): Promise<void> => {
      let instance = first;
      for (const transfer of queue) {
        // Inject the fault before sending the transfer, so that the instance has a transaction in which to pause.
        const injection = transfer === middle ? this[fault](instance) : undefined;
        instance = (await this.replacements.get(instance)) ?? instance;
        const [result] = await Promise.all([instance.transfer(transfer), injection]);
        this.onResult(result);
      }
    };

    await Promise.all(
      this.instances.flatMap((instance) => Array.from({ length: CONCURRENCY }, () => runQueue(instance))),
    );
  }

  /** Pauses the instance for longer than its lease. */
  async pause(instance: Instance): Promise<void> {
    await instance.pause();
    await setTimeout(PAUSE_MS);
    this.staleWrite = await instance.resume();
  }

  /** Kills the instance to simulate a crash, and starts a replacement. */
  async kill(instance: Instance): Promise<void> {
    const replace = async (): Promise<Instance> => {
      const replacement = await instance.replace();
      this.instances.splice(this.instances.indexOf(instance), 1, replacement);
      await replacement.ready();
      return replacement;
    };

    const replacement = replace();
    this.replacements.set(instance, replacement);
    await replacement;
  }
}
