import type { Cell } from './cell.js';

export type Column<Row> = readonly [heading: string, textOf: (row: Row) => string | number];

export const count = (value: number): string => value.toLocaleString('en');

export const distinct = (values: readonly (string | number)[]): string => [...new Set(values)].join(' and ');

export const joinSections = (sections: readonly string[]): string => `${sections.join('\n\n')}\n`;

export function table<Row>(body: readonly Row[], columns: readonly Column<Row>[]): string {
  const line = (texts: readonly (string | number)[]): string =>
    `| ${texts.map((text) => (typeof text === 'number' ? count(text) : text)).join(' | ')} |`;
  return [
    line(columns.map(([heading]) => heading)),
    line(columns.map(() => '---')),
    ...body.map((row) => line(columns.map(([, getText]) => getText(row)))),
  ].join('\n');
}

export function formatRuleCounts(counts: Cell['violations']): string {
  return Object.entries(counts)
    .map(([rule, times]) => `${count(times)} × ${rule}`)
    .join(', ');
}

/** Names the versions, commits and machines of some results. */
export function formatSources(results: readonly Pick<Cell, 'version' | 'commit' | 'machine'>[]): string {
  const versions = distinct(results.map(({ version }) => version));
  const commits = [...new Set(results.map(({ commit }) => `\`${commit}\``))];
  const code =
    commits.length > 1
      ? `commits ${distinct(commits)}, which do not differ in the measured code`
      : `commit ${distinct(commits)}`;
  return `Measured on version ${versions}, ${code} (${distinct(results.map(({ machine }) => machine))})`;
}
