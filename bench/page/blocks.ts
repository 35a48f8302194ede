import { formatRatio, formatValue } from '../support/format.js';
import { getMedian, getRatio, isSlower, LOCKED, NO_HANDOVER, type Scenario, SCENARIOS } from './comparisons.js';
import { getCommand, PLAN } from './plan.js';
import { readResult } from './results.js';

const NEW_KEYS = 'redis-new-keys';
const RAW = 'raw SET NX PX';

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

const value = (...args: Parameters<typeof getMedian>): string => formatValue(getMedian(...args));
const ratio = (benchmark: string, metric: string, baseline = RAW, subject = LOCKED): string =>
  formatRatio(getRatio({ benchmark, metric, baseline, subject }));

function renderScenario({ unit, comparisons }: Scenario): string {
  return table(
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
  return table(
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
  return [
    `- An uncontended lock on a new Redis key takes ${ratio(NEW_KEYS, 'p50 µs')} the time of \`SET NX PX\` and a`,
    `  compare-and-delete, after a warm-up: \`${getCommand(NEW_KEYS)}\`.`,
    `- 64 workers on their own Redis keys reach ${ratio(NEW_KEYS, '64 workers, locks/s', 'Verrou')} the rate of Verrou, with the same command.`,
    '- When 4 processes with 25 callers each compete for one Redis key, with an empty critical section, they reach',
    `  ${ratio('redis-contended', 'grants/s')} the rate of \`SET NX PX\`. The gain needs many callers per process: without local handover,`,
    `  it is ${ratio('redis-contended', 'grants/s', RAW, NO_HANDOVER)}. \`${getCommand('redis-contended')}\`.`,
    '',
    `Each ratio is the median and the range of three separate runs (${readResult(NEW_KEYS)?.machine ?? ''}).`,
  ].join('\n');
}

/** Returns the generated parts of the performance page and of README.md, by the name in their markers. */
export function renderBlocks(): Record<string, string> {
  const overhead = (name: string): string => value('decorator', name, 'p50 µs');
  return {
    ...Object.fromEntries(Object.entries(SCENARIOS).map(([name, scenario]) => [name, renderScenario(scenario)])),
    slower: renderSlower(),
    'new-keys': renderNewKeys(),
    'other-hot-keys': renderOtherHotKeys(),
    decorator: `A \`@Locked\` call takes ${overhead('@Locked method')} µs (p50), and a plain async call ${overhead('plain async method')} µs.`,
    environment: renderEnvironment(),
    figures: renderHeadlines(),
  };
}
