import type { Answer, Transfer } from '../processes/transfer.message.js';
import type { StaleWrite } from '../processes/parent.js';
import { StoppableProgram } from '../harness/stoppable-program.js';

export type Ended = Omit<Answer, 'number'>;

interface Pending {
  readonly end: (how: Ended) => void;
  /** Whether its instance stood still meanwhile: its connections may be gone. */
  isStruck: boolean;
}

/** A process of the service that makes transfers. */
export class Instance extends StoppableProgram<'accounts'> {
  private readonly pending = new Map<number, Pending>();

  constructor() {
    super('accounts', {});
    this.child.on('message', (told: Answer | string) => {
      if (typeof told === 'object') this.hear(told);
    });
    this.child.once('exit', () => {
      for (const { end } of this.pending.values()) end({ outcome: 'cutOff' });
    });
  }

  async transfer(transfer: Transfer): Promise<Ended> {
    if (!this.child.connected) return { outcome: 'failed', reason: 'Its instance has ended.' };
    return await new Promise((end) => {
      this.pending.set(transfer.number, { end, isStruck: false });
      this.child.send(transfer);
    });
  }

  override async wake(): Promise<StaleWrite> {
    for (const transfer of this.pending.values()) transfer.isStruck = true;
    return await super.wake();
  }

  /** Kills it, and the next one takes its place. */
  async replace(): Promise<Instance> {
    await this.end();
    return new Instance();
  }

  private hear(answer: Answer): void {
    const { end, isStruck = false } = this.pending.get(answer.number) ?? {};
    this.pending.delete(answer.number);
    end?.(isStruck && answer.outcome === 'failed' ? { outcome: 'cutOff' } : answer);
  }
}
