// Tells an effect from noise. The page prints a ratio only if all rounds agree on its direction.
import { formatRatio, roundRatio } from '../support/format.js';
import type { Spread } from '../support/samples.js';

/** Whether the range of a ratio, as the page prints it, excludes 1. */
export function isEffect(ratio: Spread): boolean {
  const { min, max } = roundRatio(ratio);
  return Number(min) > 1 || Number(max) < 1;
}

/** Without an effect, the range remains, because it shows how large a difference the noise could hide. */
export function formatEffect(ratio: Spread): string {
  if (isEffect(ratio)) return formatRatio(ratio);

  const { min, max } = roundRatio(ratio);
  return `no difference measured (${min}–${max})`;
}
