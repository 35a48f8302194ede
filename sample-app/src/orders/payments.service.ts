import { setTimeout } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';

/** How long a charge may be retried. Your provider must remember an idempotency key for longer than this. */
export const RETRY_WINDOW_MS = 12 * 60 * 60 * 1000;

/** An imitation of a payment provider. It responds in about 1 ms, and declines only the buyer `declined`. */
@Injectable()
export class PaymentsService {
  /**
   * Replace this with your provider's SDK, and throw if the outcome is unknown. Send the idempotency key, so that a
   * retry returns the outcome of the first charge instead of charging again.
   */
  async charge(buyer: string, _idempotencyKey: string, signal?: AbortSignal): Promise<'paid' | 'declined'> {
    await setTimeout(1, undefined, { signal });
    return buyer === 'declined' ? 'declined' : 'paid';
  }
}
