import Table from 'cli-table3';

export type Row = readonly [name: string, ...figures: (string | number)[]];

export function formatTable(head: Row, rows: readonly Row[]): string {
  const table = new Table({
    head: head.map(String),
    colAligns: head.map((_, i) => (i === 0 ? 'left' : 'right')),
    style: { head: [], border: [], compact: true },
  });
  table.push(...rows.map((row) => [...row]));
  return table.toString();
}

/** Formats a number with thousands separators, such as 2,000. */
export const formatCount = (value: number): string => value.toLocaleString('en-US');
