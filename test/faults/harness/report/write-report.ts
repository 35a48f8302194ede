import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Run } from '../harness.js';
import { type Cell, toCells } from './cell.js';
import { renderPage } from './page.js';
import { renderPicture } from './picture.js';
import { ReportError, type Source } from './source.js';

export interface Measurement {
  readonly runs: readonly Run[];
  /** How long faults were injected in each run. */
  readonly ms: number;
  readonly source: Source;
}

/**
 * Writes faults.json, faults.md and faults.svg. New results are merged with the stored results of the same commit, so
 * the matrix can be measured in parts. Results of other commits are dropped.
 *
 * @param measurement without it, the stored results are rendered again
 * @throws ReportError if a run or a cell has no grants. Nothing is written then
 */
export function writeReport(measurement?: Measurement, folder = 'docs/reference'): void {
  const data = join(folder, 'faults.json');
  const stored = existsSync(data) ? (JSON.parse(readFileSync(data, 'utf8')) as Cell[]) : [];
  const cells = measurement ? merge(stored, measurement) : stored;
  if (cells.length === 0) throw new ReportError('There are no results. Run with --all --report.');
  // Runs are checked too: in a cell, the grants of one seed would hide that another seed had none.
  const empty = new Set([...(measurement?.runs ?? []), ...cells].filter(({ grants }) => grants === 0).map(getCellId));
  if (empty.size > 0) {
    throw new ReportError(`No lock was granted in ${[...empty].join(', ')}, so nothing was tested. Fix the setup.`);
  }
  writeFileSync(data, `[\n${cells.map((cell) => `  ${JSON.stringify(cell)}`).join(',\n')}\n]\n`);
  writeFileSync(join(folder, 'faults.svg'), renderPicture(cells));
  writeFileSync(join(folder, 'faults.md'), renderPage(cells));
}

function merge(stored: readonly Cell[], { runs, ms, source }: Measurement): Cell[] {
  const current = stored.filter(({ commit }) => commit === source.commit);
  const byId = new Map([...current, ...toCells(runs, ms, source)].map((cell) => [getCellId(cell), cell]));
  return [...byId.values()].sort((a, b) => getCellId(a).localeCompare(getCellId(b)));
}

function getCellId({ fault, store }: Pick<Cell, 'fault' | 'store'>): string {
  return `${fault} on ${store}`;
}
