import type { Mode } from '../baselines/sale-mode.js';
import type { Accidents } from './accidents.js';
import type { BuyersReport } from './buyers.js';

/** One run of the sale: what the buyers saw, and what the database says afterwards. */
export interface Run extends BuyersReport, Accidents {
  readonly mode: Mode;
  readonly sold: number;
  readonly oversold: number;
  readonly duplicates: number;
  readonly left: number;
}
