import { BadRequestException, Injectable, NotFoundException } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { currentTransaction } from 'nestjs-locked/typeorm';
import { Account } from './account.entity.js';

@Injectable()
export class TransfersService {
  /**
   * Moves money between two accounts.
   *
   * Both keys are locked in one call, so a transfer from A to B cannot deadlock with one from B to A.
   * `transaction: true` runs the method in a fenced transaction: if this process pauses and a newer holder uses one of
   * the accounts, the database rejects the stale write. `onLost: 'return'` reports a committed transfer as a success,
   * even if the locks were lost at the last moment.
   *
   * @returns `false` if the payer's balance is too low, or if both accounts are the same
   */
  @Locked(['account:<from>', 'account:<to>'], { transaction: true, onLost: 'return' })
  async transfer(from: string, to: string, cents: number): Promise<boolean> {
    if (!Number.isSafeInteger(cents) || cents <= 0) throw new BadRequestException('The amount must be positive.');
    const accounts = currentTransaction().getRepository(Account);
    const payer = await accounts.findOneByOrFail({ id: from });
    const payee = await accounts.findOneByOrFail({ id: to });
    // MySQL ignores case, so `ALICE` finds the row of `alice`. Lock keys are case-sensitive, so that row would not be
    // locked.
    if (payer.id !== from || payee.id !== to) throw new NotFoundException('Account not found.');
    if (from === to || payer.cents < cents) return false;
    await accounts.update({ id: from }, { cents: payer.cents - cents });
    await accounts.update({ id: to }, { cents: payee.cents + cents });
    return true;
  }
}
