import type { Spread } from './samples.js';

/** Rounds a measured value to three significant digits. */
export function formatValue(value: number): string {
  return value.toLocaleString('en', { maximumSignificantDigits: 3 });
}

/** Rounds a ratio for display. Its range is rounded outwards, so that it contains every round. */
export function roundRatio({ median, min, max }: Spread): Record<keyof Spread, string> {
  const decimals = median < 3 ? 2 : median < 30 ? 1 : 0;
  const format = (value: number, round: (value: number) => number): string =>
    // Without toPrecision(), 1.1 × 100 would be rounded up to 111.
    (round(Number((value * 10 ** decimals).toPrecision(12))) / 10 ** decimals).toFixed(decimals);
  return { median: format(median, Math.round), min: format(min, Math.floor), max: format(max, Math.ceil) };
}

/** Formats a ratio and its range. */
export function formatRatio(ratio: Spread): string {
  const { median, min, max } = roundRatio(ratio);
  return `${median} × (${min}–${max})`;
}

/** Formats a Markdown table. */
export function formatTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
