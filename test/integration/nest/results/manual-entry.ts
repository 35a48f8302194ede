import { readSection } from '../../../support/manual.js';
import { type Cell, followsResult } from './cells.js';

/** A row of the manual's table, by words of its first column, or a phrase of the notes below the table. */
export type ManualEntry = { readonly rowWords: readonly string[] } | { readonly phrase: string };

function parseRows(section: string): string[][] {
  const lines = section.split('\n').filter((line) => line.startsWith('|'));
  return lines.map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((column) => column.trim()),
  );
}

/** Asserts that the manual tells the user that the cell's work is not covered, and promises no warning. */
export async function expectManualEntry(cell: Cell, entry: ManualEntry): Promise<void> {
  const section = await readSection('docs/reference/decorators.md', 'Promises, Observables and streams');
  if ('phrase' in entry) {
    expect(section.replaceAll(/\s+/g, ' ')).toContain(entry.phrase);
    return;
  }
  const rows = parseRows(section).filter(([result = '']) => entry.rowWords.every((word) => result.includes(word)));
  const holds = rows.map(([, decorators, callbacks]) => (followsResult(cell) ? decorators : callbacks));
  expect({ ...entry, holds }).toEqual({ ...entry, holds: ['until it returns'] });
}
