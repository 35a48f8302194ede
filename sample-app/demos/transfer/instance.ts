import type { TransferReply, Transfer } from './transfer.message.js';
import type { StaleWrite } from '../harness/parent.js';
import { PausableProcess } from '../harness/pausable-process.js';

export type TransferResult = Omit<TransferReply, 'number'>;

interface PendingTransfer {
  readonly resolve: (result: TransferResult) => void;
  /**
   * Whether the instance was paused during this transfer. Its connections may have been closed, so a failure is
   * expected.
   */
  wasPaused: boolean;
}

/** A child process that performs transfers. */
export class Instance extends PausableProcess {
  private readonly pending = new Map<number, PendingTransfer>();

  constructor() {
    super('transfer/accounts', {});
    this.child.on('message', (message: TransferReply | string) => {
      if (typeof message === 'object') this.handleReply(message);
    });
    this.child.once('exit', () => {
      for (const { resolve } of this.pending.values()) resolve({ outcome: 'cutOff' });
    });
  }

  async transfer(transfer: Transfer): Promise<TransferResult> {
    if (!this.child.connected) return { outcome: 'failed', reason: 'The instance has exited.' };
    return await new Promise((resolve) => {
      this.pending.set(transfer.number, { resolve, wasPaused: false });
      this.child.send(transfer);
    });
  }

  override async resume(): Promise<StaleWrite> {
    for (const transfer of this.pending.values()) transfer.wasPaused = true;
    return await super.resume();
  }

  /** Kills this instance, and starts a replacement. */
  async replace(): Promise<Instance> {
    await this.killAndWait();
    return new Instance();
  }

  private handleReply(reply: TransferReply): void {
    const { resolve, wasPaused = false } = this.pending.get(reply.number) ?? {};
    this.pending.delete(reply.number);
    resolve?.(wasPaused && reply.outcome === 'failed' ? { outcome: 'cutOff' } : reply);
  }
}
