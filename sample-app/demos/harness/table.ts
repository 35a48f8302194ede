import Table from 'cli-table3';

export type Row = readonly [name: string, ...figures: (string | number)[]];

export function tableOf(head: Row, rows: readonly Row[]): string {
  const table = new Table({
    head: head.map(String),
    colAligns: head.map((_, i) => (i === 0 ? 'left' : 'right')),
    style: { head: [], border: [], compact: true },
  });
  table.push(...rows.map((row) => [...row]));
  return table.toString();
}

/** As people write it: 2,000. */
export const count = (value: number): string => value.toLocaleString('en-US');
