import { count, formatSources, table } from '../../report/markdown.js';
import type { Source } from '../../report/source.js';
import { type Contender, CONTENDERS, PEERS, withDefaults } from './contenders.js';
import type { Outcome } from './observations.js';
import { plain, type Procedure, PROCEDURES, writesPaused } from './procedures.js';
import { type FailoverComparison, listValues } from './result.js';
import { CALLS_PER_SECOND, CHECK_MS, KEYS, MARGIN_MS, MAX_HOLD_MS, PROCESSES, ROUNDS, TIMING } from './settings.js';

const COLUMNS = `Counts are totals of ${ROUNDS} rounds. "Notified" counts the holders that their library told of a lost lock. The longest gap
between two grants is the median of the rounds, and shows how long callers wait for the failover.`;

const CONDITIONS = `### Conditions of the failover

- **Servers:** each round starts a master, one replica, and three Sentinels with their default intervals. All libraries go
  through the same failover, each with its own keys. The Sentinel that the clients ask first leads it.
- **Traffic:** each library has ${PROCESSES} processes, which make the same seeded calls, ${CALLS_PER_SECOND} per process and second on average. A call
  waits for one of ${KEYS} keys, and holds it for up to ${count(MAX_HOLD_MS)} ms. Every ${CHECK_MS} ms, the holder asks its library whether it still
  holds the lock, and stops if not. A call that fails before its grant is repeated, and such failures are not counted. The
  traffic runs for at least ${MARGIN_MS / 1_000} s before the failover, and as long after the old master has become a replica.
- **nestjs-locked** has \`redis({ connection })\` and its default options, including a lease of ${TIMING.leaseMs / 1_000} s.
- **The other libraries** are used [as under the other faults](#conditions), with the same lease, and poll every ${TIMING.retryMs} ms. They
  extend their locks every ${TIMING.renewalMs} ms, so they can notice a loss sooner than nestjs-locked. redlock runs with \`extend()\`,
  because \`using()\` reports a loss only when the lease ends.
- **Their ioredis client** has \`failoverDetector: true\`, and a \`reconnectOnError\` that reconnects and resends on \`READONLY\`.
  It has no command timeout, so its commands outlast the pause. \`redis({ client })\` gets the same client.`;

/** Renders the generated block of docs/reference/faults.md. */
export function renderResults(comparison: FailoverComparison, source: Source): string {
  const { seed, longestStallMs, rounds } = comparison;
  const { versions } = rounds[0]!;
  const peers = PEERS.map(({ name }) => `${name.split(',')[0]!} ${versions[name]!}`);
  return [
    ...PROCEDURES.map((procedure) => renderTable(comparison, procedure)),
    COLUMNS,
    `${formatSources([source])}, with seeds ${seed} to ${seed + ROUNDS - 1},\n` +
      `Redis ${versions['Redis']!}, ioredis ${versions['ioredis']!}, ${peers.join(', ')}.\n` +
      `The longest stall of the harness was ${count(longestStallMs)} ms.`,
    CONDITIONS,
  ].join('\n\n');
}

/** Renders the sentence for README.md. Each of its figures is also in the tables. */
export function renderSentence(comparison: FailoverComparison): string {
  const formatTotals = (contenders: readonly Contender[], procedure: Procedure): string =>
    formatRange(contenders.map((contender) => sum(listValues(comparison, procedure, contender, 'secondHolders'))));
  return [
    `In ${ROUNDS} [planned Sentinel failovers](docs/reference/faults.md#a-planned-sentinel-failover), a key had a second holder **${formatTotals([withDefaults], plain)} times** with this library,`,
    `and ${formatTotals(PEERS, plain)} times with each of redlock, redis-semaphore and Verrou, or ${formatTotals(PEERS, writesPaused)} times if you pause the writes first`,
    '(`npm run faults -- --compare failover`).',
  ].join('\n');
}

function renderTable(comparison: FailoverComparison, procedure: Procedure): string {
  const values = (contender: Contender, measure: keyof Outcome): number[] =>
    listValues(comparison, procedure, contender, measure);
  return table(CONTENDERS, [
    [procedure.name, ({ name }) => name],
    ['Second holders', (contender) => sum(values(contender, 'secondHolders'))],
    ['In each round', (contender) => values(contender, 'secondHolders').join(', ')],
    ['Notified', (contender) => sum(values(contender, 'notifiedHolders'))],
    ['Grants', (contender) => sum(values(contender, 'grants'))],
    ['Longest gap', (contender) => `${count(median(values(contender, 'longestGapMs')))} ms`],
  ]);
}

function formatRange(values: readonly number[]): string {
  const [min, max] = [Math.min(...values), Math.max(...values)];
  return min === max ? count(min) : `${count(min)} to ${count(max)}`;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)]!;
}
