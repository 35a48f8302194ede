import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { plainTransaction } from 'nestjs-locked/typeorm';
import { DataSource, Repository } from 'typeorm';
import { Account } from '../service/account.entity.js';

/** Read-modify-write without a lock: concurrent transfers overwrite each other's balances. */
@Injectable()
export class UnlockedTransfersService {
  constructor(
    @InjectRepository(Account) private readonly accounts: Repository<Account>,
    private readonly dataSource: DataSource,
  ) {}

  async transfer(from: string, to: string, cents: number): Promise<boolean> {
    const payer = await this.accounts.findOneByOrFail({ id: from });
    const payee = await this.accounts.findOneByOrFail({ id: to });
    if (from === to || payer.cents < cents) return false;
    await plainTransaction(this.dataSource, async (manager) => {
      await manager.update(Account, { id: from }, { cents: payer.cents - cents });
      await manager.update(Account, { id: to }, { cents: payee.cents + cents });
    });
    return true;
  }
}
