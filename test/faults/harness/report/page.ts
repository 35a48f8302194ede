import { ELSEWHERE, rows } from '../catalogue.js';
import { FAULTS } from '../faults/index.js';
import { STORES } from '../stores/index.js';
import { type Cell, type Outcome, outcomeOf } from './cell.js';
import { CELLS, INTRODUCTION, LIMITS, METHOD, QUEUE, RULES, SPECS } from './page.texts.js';

type Column<Row> = readonly [heading: string, textOf: (row: Row) => string | number];

const FAULT: Column<Cell> = ['Fault', ({ fault }) => `${fault} ${FAULTS.find(({ id }) => id === fault)?.name ?? ''}`];
const BACKEND: Column<Cell> = ['Backend', ({ store }) => store];
const INJECTIONS: Column<Cell> = ['Injections', ({ faults }) => faults];

const count = (value: number): string => value.toLocaleString('en');
const distinct = (values: readonly (string | number)[]): string => [...new Set(values)].join(' or ');

/** Renders docs/reference/faults.md. */
export function pageOf(cells: readonly Cell[]): string {
  const descriptions = new Map(rows().map(({ id, what }) => [id, what]));
  const sections = [
    INTRODUCTION,
    summaryOf(cells),
    '![Results by fault and backend](faults.svg)',
    METHOD,
    QUEUE,
    table(
      cells.filter(({ fault }) => FAULTS.some(({ id, usesQueue }) => id === fault && usesQueue)),
      [FAULT, BACKEND, ['Result', resultOf], INJECTIONS, ['Handoffs', ({ handoffs }) => handoffs]],
    ),
    RULES,
    LIMITS,
    table(
      cells.filter(({ hasKnownLimit }) => hasKnownLimit),
      [FAULT, BACKEND, INJECTIONS, ['Violations within the limit', ({ excused }) => rulesOf(excused) || 'none seen']],
    ),
    CELLS,
    table(cells, [
      FAULT,
      BACKEND,
      ['Result', resultOf],
      INJECTIONS,
      ['Grants', ({ grants }) => grants],
      ['Leases lost', ({ losses }) => losses],
      ['Reported in time', ({ toldInTime }) => toldInTime],
      ['Unfenced writes lost', ({ plainLost }) => plainLost],
      ['Fenced writes lost', ({ fencedLost }) => fencedLost],
      ['Recovery', ({ backAfterMs }) => (backAfterMs === null ? 'never' : `${count(backAfterMs)} ms`)],
    ]),
    SPECS,
    table(ELSEWHERE, [
      ['Fault', ({ id }) => id],
      ['Description', ({ id }) => descriptions.get(id) ?? ''],
      ['Backends', ({ specs }) => Object.keys(specs).join(', ')],
      ['Spec', ({ specs }) => [...new Set(Object.values(specs))].join(', ')],
    ]),
  ];
  return `${sections.join('\n\n')}\n`;
}

function summaryOf(cells: readonly Cell[]): string {
  const total = (of: (cell: Cell) => number): string => count(cells.reduce((sum, cell) => sum + of(cell), 0));
  const having = (outcome: Outcome): number => cells.filter((cell) => outcomeOf(cell) === outcome).length;
  const all = STORES.flatMap((kind) => FAULTS.filter(({ applies }) => applies(kind))).length;
  const counts: [string, number][] = [
    ['Passed: every rule held', having('passed')],
    ['[Known limit](#known-limits): the backend cannot keep a rule; all other rules held', having('limited')],
    ['Failed', having('failed')],
  ];
  if (cells.length < all) counts.push(['Not measured on this commit', all - cells.length]);
  return [
    '## Results',
    `Measured on commit \`${distinct(cells.map(({ commit }) => commit))}\` (${distinct(cells.map(({ machine }) => machine))}). ` +
      `A cell is one fault on one backend, and the matrix has ${all} cells.\n` +
      `Seeds per cell: ${distinct(cells.map(({ seeds }) => seeds))}. ` +
      `Each run injects its fault for at least ${distinct(cells.map(({ seconds }) => seconds))} s.`,
    table(counts, [
      ['Result', ([result]) => result],
      ['Cells', ([, number]) => number],
    ]),
    `In total: ${total(({ faults }) => faults)} injections, ${total(({ grants }) => grants)} grants and ` +
      `${total(({ losses }) => losses)} lost leases. The fencing check rejected ${total(({ staleRefused }) => staleRefused)} ` +
      `stale reads and writes, and ${total(({ fencedLost }) => fencedLost)} fenced writes were lost.\n` +
      `Timing checks excused by [machine stalls](#machine-stalls): ${total(({ stallExcuses }) => stallExcuses)}.`,
  ].join('\n\n');
}

function resultOf(cell: Cell): string {
  return { passed: 'passed', limited: 'known limit', failed: `**failed: ${rulesOf(cell.violations)}**` }[
    outcomeOf(cell)
  ];
}

function rulesOf(counts: Cell['violations']): string {
  return Object.entries(counts)
    .map(([rule, times]) => `${count(times)} × ${rule}`)
    .join(', ');
}

function table<Row>(body: readonly Row[], columns: readonly Column<Row>[]): string {
  const line = (texts: readonly (string | number)[]): string =>
    `| ${texts.map((text) => (typeof text === 'number' ? count(text) : text)).join(' | ')} |`;
  return [
    line(columns.map(([heading]) => heading)),
    line(columns.map(() => '---')),
    ...body.map((row) => line(columns.map(([, textOf]) => textOf(row)))),
  ].join('\n');
}
