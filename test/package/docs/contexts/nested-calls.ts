/* Names for docs/reference/nested-calls.md. */
import { Locked } from 'nestjs-locked';

export const id = 7;
export const amount = 5;
export const amounts = [1, 2];
export const balance = 100;

export const balances = {
  read: (_id: number): Promise<number> => Promise.resolve(100),
  write: (_id: number, _balance: number): Promise<void> => Promise.resolve(),
};

export const sendLetter = (_id: number): Promise<void> => Promise.resolve();

/** Stands for the page's first example, to which the others add methods. */
export class AccountService {
  @Locked('account:<id>')
  async deposit(id: number, amount: number): Promise<void> {
    await this.setBalance(id, (await balances.read(id)) + amount);
  }

  @Locked('account:<id>')
  async setBalance(id: number, balance: number): Promise<void> {
    await balances.write(id, balance);
  }
}

export { AccountService as SnippetBase };
