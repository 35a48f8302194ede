import type { Spread } from './samples.js';

/** Rounds a measured value to three significant digits. */
export function formatValue(value: number): string {
  return value.toLocaleString('en', { maximumSignificantDigits: 3 });
}

/** Formats a ratio and its range. The range is rounded outwards, so that it contains every round. */
export function formatRatio({ median, min, max }: Spread): string {
  const decimals = median < 3 ? 2 : median < 30 ? 1 : 0;
  const format = (value: number, round: (value: number) => number): string =>
    // Without toPrecision(), 1.1 × 100 would be rounded up to 111.
    (round(Number((value * 10 ** decimals).toPrecision(12))) / 10 ** decimals).toFixed(decimals);
  return `${format(median, Math.round)} × (${format(min, Math.floor)}–${format(max, Math.ceil)})`;
}

/** Formats a Markdown table. */
export function formatTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
