import { setTimeout } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';

/** Simulates a payment provider that responds in about 1 ms. */
@Injectable()
export class PaymentsService {
  /** @param requestId the idempotency key, with which a real provider would recognise a retried charge */
  async charge(requestId: string): Promise<void> {
    await setTimeout(1, requestId);
  }
}
