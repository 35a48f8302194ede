import { SEPARATE_SPECS, listFaults } from '../catalogue.js';
import { FAULTS } from '../faults/index.js';
import { BACKENDS } from '../backends/index.js';
import { type Cell, type Outcome, getOutcome } from './cell.js';
import { CELLS, FAULT_LIST, INTRODUCTION, LIMITS, METHOD, QUEUE, RULES, SPECS } from './page.texts.js';

type Column<Row> = readonly [heading: string, textOf: (row: Row) => string | number];

const FAULT: Column<Cell> = ['Fault', ({ fault }) => `${fault} ${FAULTS.find(({ id }) => id === fault)?.name ?? ''}`];
const BACKEND: Column<Cell> = ['Backend', ({ store }) => store];
const INJECTIONS: Column<Cell> = ['Injections', ({ faults }) => faults];

const count = (value: number): string => value.toLocaleString('en');
const distinct = (values: readonly (string | number)[]): string => [...new Set(values)].join(' or ');

/** Renders docs/reference/faults.md. */
export function renderPage(cells: readonly Cell[]): string {
  const descriptions = new Map(listFaults().map(({ id, description }) => [id, description]));
  const sections = [
    INTRODUCTION,
    renderSummary(cells),
    '![Results by fault and backend](faults.svg)',
    METHOD,
    FAULT_LIST,
    table(FAULTS, [
      ['ID', ({ id }) => id],
      ['Name', ({ name }) => name],
      ['Description', ({ description }) => description],
    ]),
    QUEUE,
    table(
      cells.filter(({ fault }) => FAULTS.some(({ id, usesQueue }) => id === fault && usesQueue)),
      [FAULT, BACKEND, ['Result', formatResult], INJECTIONS, ['Handoffs', ({ handoffs }) => handoffs]],
    ),
    RULES,
    LIMITS,
    table(
      cells.filter(({ hasKnownLimit }) => hasKnownLimit),
      [
        FAULT,
        BACKEND,
        INJECTIONS,
        ['Violations within the limit', ({ excused }) => formatRuleCounts(excused) || 'none seen'],
      ],
    ),
    CELLS,
    table(cells, [
      FAULT,
      BACKEND,
      ['Result', formatResult],
      INJECTIONS,
      ['Grants', ({ grants }) => grants],
      ['Leases lost', ({ losses }) => losses],
      ['Reported in time', ({ toldInTime }) => toldInTime],
      ['Unfenced writes lost', ({ plainLost }) => plainLost],
      ['Fenced writes lost', ({ fencedLost }) => fencedLost],
      ['Recovery', ({ backAfterMs }) => (backAfterMs === null ? 'never' : `${count(backAfterMs)} ms`)],
    ]),
    SPECS,
    table(SEPARATE_SPECS, [
      ['Fault', ({ id }) => id],
      ['Description', ({ id }) => descriptions.get(id) ?? ''],
      ['Backends', ({ specs }) => Object.keys(specs).join(', ')],
      ['Spec', ({ specs }) => [...new Set(Object.values(specs))].join(', ')],
    ]),
  ];
  return `${sections.join('\n\n')}\n`;
}

function renderSummary(cells: readonly Cell[]): string {
  const total = (getValue: (cell: Cell) => number): string =>
    count(cells.reduce((sum, cell) => sum + getValue(cell), 0));
  const countCells = (outcome: Outcome): number => cells.filter((cell) => getOutcome(cell) === outcome).length;
  const all = BACKENDS.flatMap((kind) => FAULTS.filter(({ applies }) => applies(kind))).length;
  const counts: [string, number][] = [
    ['Passed: no rule was violated', countCells('passed')],
    [
      '[Known limit](#known-limits): the backend cannot satisfy a rule; no other rule was violated',
      countCells('limited'),
    ],
    ['Failed', countCells('failed')],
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

function formatResult(cell: Cell): string {
  return { passed: 'passed', limited: 'known limit', failed: `**failed: ${formatRuleCounts(cell.violations)}**` }[
    getOutcome(cell)
  ];
}

function formatRuleCounts(counts: Cell['violations']): string {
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
    ...body.map((row) => line(columns.map(([, getText]) => getText(row)))),
  ].join('\n');
}
