import { type Column, count, formatSources, table } from '../report/markdown.js';
import { COMPARISON_FAULTS, type ComparisonFault } from './faults.js';
import { LIBRARIES, nestjsLocked, noLock } from './libraries.js';
import type { Comparison, ComparisonCell, Injection } from './result.js';
import { CONNECTION, INJECTIONS, LEASE_MS, LONG_HOLD_MS, OUTAGE_MS, PROCESSES } from './settings.js';
import { RENEWAL_MS, RETRY_MS, UPDATE_MS } from './settings.js';

type Measure = (injections: readonly Injection[]) => string;

const HEADING = '## Comparison with other libraries';

const WORKLOAD = `For each library, ${PROCESSES} processes compete for one key on one Redis server. A holder reads a counter, waits ${UPDATE_MS} ms and
writes it back. **Before every read and write, it asks its library whether it still holds the lock, and stops if not.**
Each fault is injected ${INJECTIONS} times, and hits a holder that keeps updating the counter for ${count(LONG_HOLD_MS)} ms. A pause or a partition
lasts ${count(OUTAGE_MS)} ms. So few injections show how a library behaves, but not how often a rare race occurs.`;

const SAFETY = `**Injections with an overlap / with a lost update.** Lower is better. In an overlap, a library still tells one holder
that it has the lock after another holder has begun to work. All columns but the last are without fencing. The other
libraries issue no fencing tokens, so the last column has no counterpart.`;

const LIMIT = `No lock alone can stop a write that is already on its way (late-write), or keep a key that an administrator deletes
(admin-deletes). Only [fencing](fencing.md) protects the data then. An ordinary pause can also hit such a write
by chance. After a lost key, a race between the next extension and the next waiter decides, so these counts vary.
After a restart without data (amnesia), the holders of nestjs-locked [restore their locks](../backends/redis.md#when-a-lock-is-lost).`;

const LIVENESS = `**Injections in which the holder was notified of a loss / the longest time in which nobody worked** (median, in ms). A holder
should be notified if it has lost its key and is still alive, and should otherwise be left to finish.`;

const LIVENESS_NOTE = `Unless a cell says otherwise, every process got the lock again after every injection. After a restart without data (amnesia),
nestjs-locked [requests no new lock for 10 s](../backends/redis.md#when-a-lock-is-lost), so that holders can restore theirs first.`;

const CONDITIONS = `### Conditions

Every library has the same seed, a lease of ${count(LEASE_MS)} ms that is extended every ${RENEWAL_MS} ms, and an ioredis client with
\`commandTimeout: ${CONNECTION.commandTimeout}\` and otherwise default settings. Libraries that poll retry after ${RETRY_MS} ms. The libraries run side by
side, each with its own server. Quorums of several Redis servers are not compared.`;

const VERIFICATION = 'The harness leaves a cell out if it cannot verify that the fault had its effect.';

/** Renders the comparison for docs/reference/faults.md. */
export function renderComparison(comparison: Comparison | undefined): string {
  if (!comparison) return `${HEADING}\n\nNot measured on this code. Run \`npm run faults -- --compare --report\`.`;
  const { cells, versions, seed } = comparison;
  const column = (heading: string, library: string, measure: Measure): Column<ComparisonFault> => [
    heading,
    ({ name }) => {
      const cell = cells.find((candidate) => candidate.library === library && candidate.fault === name);
      return cell && 'injections' in cell ? measure(cell.injections) : 'left out';
    },
  ];
  const columns = (measure: Measure) => LIBRARIES.map(({ name }) => column(name, name, measure));
  const leftOut = cells.filter((cell) => 'leftOut' in cell).map(formatComparisonCell);
  const control = cells.find(({ library }) => library === noLock.name);
  return [
    HEADING,
    WORKLOAD,
    `${formatSources([comparison])}, with seed ${seed}, Redis ${versions['Redis']!} and ioredis ${versions['ioredis']!}.\nThe longest stall of the harness was ${count(comparison.longestStallMs)} ms.`,
    SAFETY,
    table(COMPARISON_FAULTS, [
      ['Fault', ({ name, description }) => `**${name}**: ${description}`],
      ...columns(formatSafety),
      column('nestjs-locked, fenced: lost updates', nestjsLocked.name, (all) => countWith(all, 'lostFencedUpdate')),
    ]),
    `A control without a lock and without a fault scores ${control && 'injections' in control ? formatSafety(control.injections) : 'nothing'}, which shows that both checks can fail.\n${LIMIT}`,
    LIVENESS,
    table(COMPARISON_FAULTS, [['Fault', ({ name }) => name], ...columns(formatLiveness)]),
    LIVENESS_NOTE,
    CONDITIONS,
    table(LIBRARIES, [
      ['Library', ({ name }) => name],
      ['Version', ({ name }) => versions[name] ?? `\`${comparison.commit}\``],
      ['Configuration', ({ configuration }) => configuration],
    ]),
    `${VERIFICATION}\n${leftOut.length > 0 ? leftOut.map((line) => `\n- ${line}`).join('') : 'No cell was left out.'}`,
  ].join('\n\n');
}

/** Formats a cell as one line. */
export function formatComparisonCell(cell: ComparisonCell): string {
  const name = `${cell.fault} on ${cell.library}`;
  if ('leftOut' in cell) return `${name} is left out, because ${cell.leftOut}.`;
  const { grants, injections } = cell;
  return `${name}: ${grants} grants; overlaps / lost updates: ${formatSafety(injections)}; told / standstill in ms: ${formatLiveness(injections)}`;
}

function formatSafety(injections: readonly Injection[]): string {
  return `${countWith(injections, 'overlapped')} / ${countWith(injections, 'lostUpdate')}`;
}

function formatLiveness(injections: readonly Injection[]): string {
  if (injections.some(({ recovered }) => !recovered)) return `**no recovery** after injection ${injections.length}`;
  const standstills = injections.map(({ standstillMs }) => standstillMs).sort((a, b) => a - b);
  return `${countWith(injections, 'wasTold')} / ${count(standstills[Math.floor(standstills.length / 2)]!)}`;
}

function countWith(injections: readonly Injection[], property: Exclude<keyof Injection, 'standstillMs'>): string {
  return String(injections.filter((injection) => injection[property]).length);
}
