import type { Samples } from './samples.js';

/** The results of one case in one round, by column name. Cases are compared by the first metric. */
export type Metrics = Readonly<Record<string, number>>;

/** The size of a measurement, from the command-line options. */
export interface Scale {
  /** How long each case is measured, in ms. */
  readonly ms: number;
}

export type Measure = (scale: Scale) => Promise<Metrics>;

/** One case with several settings. The best variant represents the case. */
export type Variants = Readonly<Record<string, Measure>>;

/** Cases that are measured in interleaved rounds, so that changes in the machine's speed affect all of them. */
export interface Benchmark {
  readonly name: string;
  /** Describes what is measured and with which settings. Printed above the table. */
  readonly settings: string;
  /** Whether a higher or a lower first metric is better. Selects the best variant of a case. */
  readonly better?: 'more' | 'less';
  /** Divides each round into turns of this length, in which the cases alternate. See `contest.ts`. */
  readonly turnMs?: number;
  /** Sets up and removes what all rounds share. */
  readonly around?: (runRounds: () => Promise<void>) => Promise<void>;
  /** Whether each case stands alone, so that `--only` can leave out the first. */
  readonly hasIndependentCases?: boolean;
  /** The cases that `--compare-with` repeats with another build. Default: the case named `nestjs-locked`. */
  readonly ownCases?: readonly string[];
  /** The cases by row label. The first is the baseline with which the others are compared. */
  readonly cases: Readonly<Record<string, Measure | Variants>>;
  /** Returns a text to print below the table. */
  readonly conclude?: (rows: readonly Samples[]) => string;
}
