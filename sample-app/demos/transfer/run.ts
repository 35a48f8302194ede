import type { Way } from '../processes/transfer.message.js';
import type { StaleWrite } from '../processes/parent.js';

/** What came of all transfers of one way, and what the database says afterwards. */
export interface Run {
  readonly way: Way;
  readonly made: number;
  /** Not enough money. */
  readonly declined: number;
  /** Their instance was killed, or stopped beyond its lease. */
  readonly cutOff: number;
  readonly failed: number;
  /** Why the first one of them has failed. */
  readonly reason?: string | undefined;
  readonly staleWrite: StaleWrite | undefined;
  /** In cents, as everything here. */
  readonly before: number;
  readonly after: number;
}
