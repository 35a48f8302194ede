import { formatTable, formatValue } from '../support/format.js';
import { getMedian, getRatio, LOCKED } from './comparisons.js';
import { formatEffect } from './effect.js';

const WORKLOADS: readonly (readonly [label: string, metric: string, subject: string])[] = [
  ['one caller on a free key', 'one worker, locks/s', LOCKED],
  ['64 callers in one process, each with its own key', '64 keys, locks/s', LOCKED],
  ['4 processes with 25 callers each, on one key', 'one key, locks/s', LOCKED],
  ['the same with `handOver: false`', 'one key, locks/s', `${LOCKED}, handover off`],
];

/** @param locks maps the cases of the other library to their labels */
function renderPeer(benchmark: string, library: string, locks: Readonly<Record<string, string>>): string {
  const rows = WORKLOADS.flatMap(([workload, metric, subject]) =>
    Object.entries(locks).map(([baseline, label], i) => [
      i === 0 ? workload : '',
      label,
      subject === LOCKED ? formatValue(getMedian(benchmark, baseline, metric)) : 'as above',
      i === 0 ? formatValue(getMedian(benchmark, subject, metric)) : '',
      formatEffect(getRatio({ benchmark, metric, baseline, subject })),
    ]),
  );
  return formatTable(['workload', 'lock', `${library}, locks/s`, `${LOCKED}, locks/s`, 'ratio'], rows);
}

export function renderPeerBlocks(): Record<string, string> {
  return {
    redisson: renderPeer('redisson', 'Redisson', {
      RLock: '`RLock`',
      RFencedLock: '`RFencedLock`',
      FairLock: 'fair lock',
    }),
    curator: renderPeer('curator', 'Curator', { InterProcessMutex: '`InterProcessMutex`' }),
  };
}
