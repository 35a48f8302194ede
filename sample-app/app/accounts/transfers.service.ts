import { BadRequestException, Injectable, NotFoundException } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { currentTransaction } from 'nestjs-locked/typeorm';
import { Account } from './account.entity.js';

@Injectable()
export class TransfersService {
  /**
   * Locks both accounts in one call. So a transfer from A to B and one from B to A never wait for each other for ever. If this process
   * is stopped until its locks have ended, the database refuses what it writes. What it has committed counts, also if the locks end just
   * then.
   *
   * @returns `false` if there is not enough money
   */
  @Locked(['account:<from>', 'account:<to>'], { transaction: true, onLost: 'return' })
  async transfer(from: string, to: string, cents: number): Promise<boolean> {
    if (!Number.isSafeInteger(cents) || cents <= 0) throw new BadRequestException('The amount must be positive.');
    const accounts = currentTransaction().getRepository(Account);
    const payer = await accounts.findOneByOrFail({ id: from });
    const payee = await accounts.findOneByOrFail({ id: to });
    // MySQL finds `alice` under `ALICE`, too. That is another key, so somebody else may have the lock of this row.
    if (payer.id !== from || payee.id !== to) throw new NotFoundException('There is no such account.');
    if (from === to || payer.cents < cents) return false;
    await accounts.update({ id: from }, { cents: payer.cents - cents });
    await accounts.update({ id: to }, { cents: payee.cents + cents });
    return true;
  }
}
