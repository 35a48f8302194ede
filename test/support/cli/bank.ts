import { Child } from '../processes/child.js';

/** A NestJS application in a process of its own. See bank.child.mjs. */
export class Bank {
  private constructor(private readonly child: Child<string>) {}

  static async start(url: string): Promise<Bank> {
    const bank = new Bank(new Child('test/support/cli/bank.child.mjs', [url]));
    await bank.until('ready');
    return bank;
  }

  get pid(): number {
    return this.child.pid;
  }

  send(...call: ['withdraw', string] | ['transfer', string, string] | ['continue']): void {
    this.child.send(call);
  }

  until(event: string): Promise<void> {
    return this.child.until(`"${event}"`, () => this.child.messages.includes(event), 60_000);
  }

  async stop(): Promise<void> {
    await this.child.stop();
  }
}
