import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { In, Repository } from 'typeorm';
import { Account } from './account.entity.js';

@Injectable()
export class AccountsService {
  constructor(@InjectRepository(Account) private readonly accounts: Repository<Account>) {}

  async open(ids: readonly string[], cents: number): Promise<void> {
    await this.accounts.insert(ids.map((id) => ({ id, cents })));
  }

  /** Returns the combined balance of the accounts, in cents. */
  async total(ids: readonly string[]): Promise<number> {
    return (await this.accounts.sum('cents', { id: In([...ids]) })) ?? 0;
  }
}
