import type { Variant } from './transfer.message.js';
import type { StaleWrite } from '../harness/parent.js';

/** The result of one run, as printed by `--json`. */
export interface Run {
  readonly way: Variant;
  readonly made: number;
  /** Transfers for which the balance was too low. */
  readonly declined: number;
  /** Transfers that were interrupted because their instance was killed or paused. */
  readonly cutOff: number;
  readonly failed: number;
  /** The error message of the first failed transfer. */
  readonly reason?: string | undefined;
  readonly staleWrite: StaleWrite | undefined;
  /** The total balance before and after the run, in cents. */
  readonly before: number;
  readonly after: number;
}
