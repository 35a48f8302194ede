import { BadGatewayException, Injectable } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { currentLease, Locked } from 'nestjs-locked';
import type { Environment } from '../../harness/environment.js';

@Injectable()
export class PayoutsService {
  constructor(private readonly config: ConfigService<Environment, true>) {}

  /**
   * Asks the bank to pay out an account.
   *
   * The request has no timeout, which is the bug that causes the incident: if the bank never responds, the lock is
   * renewed indefinitely. In your code, add a timeout or `maxHold`. The request does use the lease's signal, so it ends
   * as soon as an operator revokes the lock. A real payout also needs an idempotency key: see docs/recipes/payments.md.
   */
  @Locked('account:<account>', { wait: '3s' })
  async pay(account: string): Promise<void> {
    const url = `${this.config.get<string>('PARTNER_URL')}/payouts/${encodeURIComponent(account)}`;
    const response = await fetch(url, { method: 'POST', signal: currentLease().signal });
    if (!response.ok) throw new BadGatewayException('The bank returned an error.');
  }
}
