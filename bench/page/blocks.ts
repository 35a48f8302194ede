import { RAW } from '../redis/names.js';
import { formatTable, formatValue } from '../support/format.js';
import { getMedian, getRatio, LOCKED } from './comparisons.js';
import { renderCrowdBlocks } from './crowd-blocks.js';
import { formatEffect } from './effect.js';
import { renderFencedBlocks } from './fenced-blocks.js';
import { renderGrowth } from './growth-block.js';
import { renderHeadline } from './headline.js';
import { renderHeldKeys } from './held-keys-block.js';
import { renderWaits } from './load-blocks.js';
import { renderPeerBlocks } from './peer-blocks.js';
import { PLAN } from './plan.js';
import { readResult } from './results.js';
import { renderSaleBlocks } from './sale-blocks.js';
import { renderSummary } from './summary-block.js';
import { listSummaryRows } from './summary-rows.js';

const THROUGHPUT: readonly (readonly [label: string, benchmark: string, metric: string, subject: string])[] = [
  ['64 callers in one process, each with its own key', 'redis-callers-64', 'pairs/s', LOCKED],
  ['4 processes with 25 callers each, on one key', 'redis-contended', 'grants/s', LOCKED],
  ['the same with `handOver: false`', 'redis-contended', 'grants/s', `${LOCKED}, handover off`],
];

function renderThroughput(): string {
  const baseline = RAW;
  const rows = THROUGHPUT.map(([label, benchmark, metric, subject]) => [
    label,
    subject === LOCKED ? formatValue(getMedian(benchmark, baseline, metric)) : 'as above',
    formatValue(getMedian(benchmark, subject, metric)),
    formatEffect(getRatio({ benchmark, metric, baseline, subject })),
  ]);
  return formatTable(['workload', '`SET NX`, locks/s', `${LOCKED}, locks/s`, 'ratio'], rows);
}

function renderEnvironment(): string {
  const saved = PLAN.flatMap(({ name }) => {
    const result = readResult(name);
    return result ? { label: `\`${name}\``, result } : [];
  });
  const list = (texts: readonly string[]): string => [...new Set(texts)].join(', ');

  const bySource = Map.groupBy(
    saved,
    ({ result }) => `**Version ${result.version}, commit ${result.commit},** on ${result.machine}`,
  );
  const sources = [...bySource].flatMap(([source, group]) => {
    const versions = group.flatMap(({ result }) => Object.entries(result.versions).map((pair) => pair.join(' ')));
    return [`- ${source}: ${list(group.map(({ label }) => label))}`, `  - Versions: ${list(versions)}`];
  });
  const inTurns = saved.flatMap(({ label, result }) => (result.turnMs === undefined ? [] : label));
  return [...sources, `- **Measured in turns:** ${list(inTurns)}`].join('\n');
}

/** Returns the generated parts of the performance page and of README.md, by the name in their markers. */
export function renderBlocks(): Record<string, string> {
  return {
    ...renderSaleBlocks(),
    ...renderCrowdBlocks(),
    ...renderFencedBlocks(),
    ...renderPeerBlocks(),
    summary: renderSummary(listSummaryRows()),
    waits: renderWaits(),
    throughput: renderThroughput(),
    'held-keys': renderHeldKeys(),
    growth: renderGrowth(),
    environment: renderEnvironment(),
    figures: renderHeadline(),
  };
}
