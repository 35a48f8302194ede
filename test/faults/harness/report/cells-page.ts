import { listFaults, SEPARATE_SPECS } from '../catalogue.js';
import { type Cell, getOutcome } from './cell.js';
import { count, formatFault, formatRuleCounts, formatSources, joinSections, table } from './markdown.js';

const INTRODUCTION = `# Fault test results

Every cell of the [fault tests](faults.md), with its settings.`;

const CELLS = `## All cells

- **Duration**: the minimum time for which the fault was injected. The last injection always completes.
- **Lease**: on ZooKeeper, the session timeout.
- **Handoffs**: grants through the backend's queue. Only the [queue runs](faults.md#queue-runs) count them.
- **Reported in time**: lost leases whose holder was notified before its deadline. A paused process only learns of the
  loss when it resumes.
- **Writes lost**: lost updates of the counter that ignores fencing tokens, and of the counter that checks them. The
  workload writes even after it has lost the lease, so unfenced losses are expected.
- **Recovery**: the time from the end of the last fault until every key was granted again.

A cell without grants has tested nothing, and never counts as passed.`;

const SPECS = `## Faults covered by separate specs

These cases run in Jest and are not included in the counts.`;

/** Renders docs/reference/fault-results.md. */
export function renderCellsPage(cells: readonly Cell[]): string {
  const descriptions = new Map(listFaults().map(({ id, description }) => [id, description]));
  return joinSections([
    `${INTRODUCTION}\n${formatSources(cells)}.`,
    CELLS,
    table(cells, [
      ['Fault', ({ fault }) => formatFault(fault)],
      ['Backend', ({ store }) => store],
      ['Result', formatResult],
      ['Seed', ({ seeds }) => seeds.join(', ')],
      ['Processes', ({ processes }) => processes],
      ['Duration', ({ seconds }) => `${count(seconds)} s`],
      ['Lease', ({ leaseMs }) => `${count(leaseMs)} ms`],
      ['Injections', ({ faults }) => faults],
      ['Grants', ({ grants }) => grants],
      ['Handoffs', ({ handoffs }) => handoffs || ''],
      ['Leases lost', ({ losses }) => losses],
      ['Reported in time', ({ toldInTime }) => toldInTime],
      ['Writes lost: unfenced / fenced', ({ plainLost, fencedLost }) => `${count(plainLost)} / ${count(fencedLost)}`],
      ['Recovery', ({ backAfterMs }) => (backAfterMs === null ? 'unknown' : `${count(backAfterMs)} ms`)],
    ]),
    SPECS,
    table(SEPARATE_SPECS, [
      ['Fault', ({ id }) => id],
      ['Description', ({ id }) => descriptions.get(id) ?? ''],
      ['Backends', ({ specs }) => Object.keys(specs).join(', ')],
      ['Spec', ({ specs }) => [...new Set(Object.values(specs))].join(', ')],
    ]),
  ]);
}

function formatResult(cell: Cell): string {
  const result = {
    passed: 'passed',
    limited: `known limit (${formatRuleCounts(cell.excused) || 'not seen'})`,
    failed: `**failed: ${formatRuleCounts(cell.violations)}**`,
  }[getOutcome(cell)];
  return cell.earlierFailures.length > 0 ? `${result}; earlier failures: ${cell.earlierFailures.length}` : result;
}
