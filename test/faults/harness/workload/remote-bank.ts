import type { BankAnswer, BankRequest } from './bank.js';

/** The bank of the laboratory's process, asked over the channel between the two. */
export class RemoteBank {
  readonly #waiting = new Map<number, (answer: BankAnswer) => void>();
  #asked = 0;

  ask(request: BankRequest): Promise<BankAnswer> {
    const id = this.#asked++;
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      process.send?.({ id, request });
    });
  }

  answered(id: number, answer: BankAnswer): void {
    this.#waiting.get(id)?.(answer);
    this.#waiting.delete(id);
  }
}
