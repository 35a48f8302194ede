import { formatRatio, formatTable, formatValue } from '../support/format.js';
import { OTHER_BUILD } from '../support/other-build.js';
import { getMedian, getRatio, isSlower, LOCKED, NO_HANDOVER, type Scenario, SCENARIOS } from './comparisons.js';
import { renderLoadBlocks, renderLoadHeadline } from './load-blocks.js';
import { getCommand, PLAN } from './plan.js';
import { readResult } from './results.js';
import { renderSaleBlocks } from './sale-blocks.js';

const NEW_KEYS = 'redis-new-keys';
const RAW = 'raw SET NX PX';

const value = (...args: Parameters<typeof getMedian>): string => formatValue(getMedian(...args));
const ratio = (benchmark: string, metric: string, baseline = RAW, subject = LOCKED): string =>
  formatRatio(getRatio({ benchmark, metric, baseline, subject }));

function renderScenario({ unit, comparisons }: Scenario): string {
  return formatTable(
    ['compared with', `baseline, ${unit}`, `${LOCKED}, ${unit}`, 'ratio', 'benchmark'],
    comparisons.map(({ label, benchmark, baseline, subject, metric }) => [
      ...[label, value(benchmark, baseline, metric), value(benchmark, subject, metric)],
      ...[ratio(benchmark, metric, baseline, subject), `\`${benchmark}\``],
    ]),
  );
}

function renderSlower(): string {
  const bullets = Object.values(SCENARIOS).map((scenario: Scenario) => {
    const slower = scenario.comparisons.filter((each) => isSlower(scenario, getRatio(each)));
    const labels = slower.map(({ label }) => `${label.replace(': ', ' (')})`).join(', ');
    const count = `${String(slower.length)} of ${String(scenario.comparisons.length)} comparisons`;
    return `- **${scenario.title}:** slower in ${count}${labels && `: ${labels}`}.`;
  });
  return bullets.join('\n');
}

function renderNewKeys(): string {
  const metrics = {
    'p50 µs': 'time per warm lock (p50), µs',
    'cold mean µs': 'time per lock in the first 1,000 (mean), µs',
    'Redis CPU µs': 'Redis CPU per lock, µs',
    commands: 'commands per lock, including those in scripts',
    'client CPU µs': 'client CPU per lock, µs',
  };
  return formatTable(
    ['', '`SET NX PX`', 'Verrou', LOCKED, 'ratio to `SET NX PX`'],
    Object.entries(metrics).map(([metric, label]) => [
      ...[label, ...[RAW, 'Verrou', LOCKED].map((name) => value(NEW_KEYS, name, metric))],
      ratio(NEW_KEYS, metric),
    ]),
  );
}

function renderOtherHotKeys(): string {
  const rates = (benchmark: string): string =>
    `${value(benchmark, LOCKED, 'grants/s')} (${value(benchmark, NO_HANDOVER, 'grants/s')} without local handover)`;
  return [
    `- SQLite: ${value('sqlite-contended', 'acquire + release', 'grants/s')}`,
    `- MongoDB: ${rates('mongodb-hand-over')}`,
    `- Cassandra: ${rates('cassandra-hand-over')}`,
  ].join('\n');
}

function renderEnvironment(): string {
  const results = PLAN.flatMap(({ name }) => readResult(name) ?? []);
  const list = (texts: readonly string[]): string => [...new Set(texts)].join(', ');
  const versions = results.flatMap((result) => Object.entries(result.versions).map((pair) => pair.join(' ')));
  return [
    `- **Machine:** ${list(results.map(({ machine }) => machine))}`,
    `- **Commit:** ${list(results.map(({ commit }) => commit))}`,
    `- **Versions:** ${list(versions)}`,
  ].join('\n');
}

function renderHeadlines(): string {
  const times = (benchmark: string, metric: string): string => ratio(benchmark, metric).replace(/ ×.*/, ' times');
  return [
    'Requests for one key arrive at random on 8 instances, and each holds the lock for 5 ms. Only one request in a hundred',
    `waits longer than this (\`${getCommand('redis-load-120')}\`):`,
    '',
    renderLoadHeadline(),
    '',
    'Each of the other locks retries at the interval that was best for it. The built-in locks of PostgreSQL and MariaDB are',
    'faster, because they write nothing to disk, but they have no lease and no fencing token.',
    '',
    `On Redis, a lock that nobody else wants takes ${times(NEW_KEYS, 'p50 µs')} as long as a bare \`SET NX\` and its release. When 4`,
    `processes with 25 callers each do nothing but take one key, nestjs-locked is ${times('redis-contended', 'grants/s')} as fast as \`SET NX\`,`,
    'because most grants stay within a process.',
  ].join('\n');
}

function renderPreviousVersion(): string {
  const row = (label: string, benchmark: string, metric: string): string[] => [
    label,
    ratio(benchmark, metric, OTHER_BUILD),
  ];
  return formatTable(
    ['on Redis', 'ratio to version 1.0.0'],
    [
      row('time of one uncontended lock', NEW_KEYS, 'p50 µs'),
      row('rate of 64 workers on their own keys', NEW_KEYS, '64 workers, locks/s'),
      row('rate on a hot key', 'redis-contended', 'grants/s'),
    ],
  );
}

/** Returns the generated parts of the performance page and of README.md, by the name in their markers. */
export function renderBlocks(): Record<string, string> {
  const overhead = (name: string): string => value('decorator', name, 'p50 µs');
  return {
    ...Object.fromEntries(Object.entries(SCENARIOS).map(([name, scenario]) => [name, renderScenario(scenario)])),
    ...renderLoadBlocks(),
    ...renderSaleBlocks(),
    slower: renderSlower(),
    previous: renderPreviousVersion(),
    'new-keys': renderNewKeys(),
    'other-hot-keys': renderOtherHotKeys(),
    decorator: `A \`@Locked\` call takes ${overhead('@Locked method')} µs (p50), and a plain async call ${overhead('plain async method')} µs.`,
    environment: renderEnvironment(),
    figures: renderHeadlines(),
  };
}
