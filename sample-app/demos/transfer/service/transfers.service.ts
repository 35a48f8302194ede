import { BadRequestException, Injectable, NotFoundException } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Locked } from 'nestjs-locked';
import { Repository } from 'typeorm';
import { Account } from './account.entity.js';

@Injectable()
export class TransfersService {
  constructor(@InjectRepository(Account) private readonly accounts: Repository<Account>) {}

  /**
   * Moves money between two accounts.
   *
   * Both keys are locked in one call, so a transfer from A to B cannot deadlock with one from B to A.
   * `transaction: true` runs the method in a fenced transaction: if this process pauses and a newer holder uses one of
   * the accounts, the database rejects the stale write.
   *
   * @returns `false` if the payer's balance is too low, or if both accounts are the same
   */
  @Locked(['account:<from>', 'account:<to>'], { transaction: true, maxHold: '30s' })
  async transfer(from: string, to: string, cents: number): Promise<boolean> {
    if (!Number.isSafeInteger(cents) || cents <= 0) throw new BadRequestException('The amount must be positive.');
    const payer = await this.accounts.findOneByOrFail({ id: from });
    const payee = await this.accounts.findOneByOrFail({ id: to });
    // MySQL ignores case, so `ALICE` finds the row of `alice`. Lock keys are case-sensitive, so that row would not be
    // locked.
    if (payer.id !== from || payee.id !== to) throw new NotFoundException('Account not found.');
    if (from === to || payer.cents < cents) return false;
    await this.accounts.update({ id: from }, { cents: payer.cents - cents });
    await this.accounts.update({ id: to }, { cents: payee.cents + cents });
    return true;
  }
}
