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
  ['64 callers in one process, each with its own key', 'redis-new-keys', '64 workers, locks/s', LOCKED],
  ['4 processes with 25 callers each, on one key', 'redis-contended', 'grants/s', LOCKED],
  ['the same with `handOver: false`', 'redis-contended', 'grants/s', `${LOCKED}, handover off`],
];

function renderThroughput(): string {
  const baseline = 'raw SET NX PX';
  const rows = THROUGHPUT.map(([label, benchmark, metric, subject]) => [
    label,
    subject === LOCKED ? formatValue(getMedian(benchmark, baseline, metric)) : 'as above',
    formatValue(getMedian(benchmark, subject, metric)),
    formatEffect(getRatio({ benchmark, metric, baseline, subject })),
  ]);
  return formatTable(['workload', '`SET NX`, locks/s', `${LOCKED}, locks/s`, 'ratio'], rows);
}

function renderEnvironment(): string {
  const results = PLAN.flatMap(({ name }) => readResult(name) ?? []);
  const namesBySource = new Map<string, string[]>();
  for (const { name } of PLAN) {
    const result = readResult(name);
    if (!result) continue;
    const source = `**Version ${result.version}, commit ${result.commit},** on ${result.machine}`;
    namesBySource.set(source, [...(namesBySource.get(source) ?? []), `\`${name}\``]);
  }
  const list = (texts: readonly string[]): string => [...new Set(texts)].join(', ');
  const versions = results.flatMap((result) => Object.entries(result.versions).map((pair) => pair.join(' ')));
  return [
    ...[...namesBySource].map(([source, names]) => `- ${source}: ${list(names)}`),
    `- **Versions:** ${list(versions)}`,
  ].join('\n');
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
