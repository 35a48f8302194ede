import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { pollUntil } from '../timing/poll-until.js';

/** A NestJS application in a process of its own. See bank.child.mjs. */
export class Bank {
  readonly #events = new Set<unknown>();

  private constructor(private readonly child: ChildProcess) {
    child.on('message', (event) => this.#events.add(event));
  }

  static async start(url: string): Promise<Bank> {
    const bank = new Bank(fork('test/support/cli/bank.child.mjs', [url], { execArgv: [] }));
    await bank.until('ready');
    return bank;
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  send(...call: ['withdraw', string] | ['transfer', string, string] | ['continue']): void {
    this.child.send(call);
  }

  until(event: string): Promise<void> {
    return pollUntil(`the bank reports "${event}"`, () => Promise.resolve(this.#events.has(event)), 60_000);
  }

  async stop(): Promise<void> {
    if (this.child.kill('SIGKILL')) await once(this.child, 'exit');
  }
}
