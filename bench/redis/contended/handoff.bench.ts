import type { Bench, Figures, Scale } from '../support/bench.js';
import { inChild } from '../support/child.js';
import { holdsOf } from '../support/crowd.figures.js';
import { StartingLine } from '../support/starting-line.js';
import { percentile } from '../support/statistics.js';
import { crowds } from './crowds.js';
import { contendedField, PEER_SETTINGS, type Run } from './field.js';
import { publish, subscribe } from './hand-off.work.js';
import { onRedis } from './on-redis.js';

/** Long enough for the other process to request the key again and start waiting. */
const HOLD_MS = 2;

const measurePubSub = async ({ ms }: Scale, byScript = false): Promise<Figures> =>
  await onRedis(async ({ url }) => {
    const input = { url, ms, everyMs: HOLD_MS, byScript };
    const line = new StartingLine(2);
    const [delays] = await Promise.all([
      inChild('redis/hand-off.work', subscribe, input, line),
      inChild('redis/hand-off.work', publish, input, line),
    ]);
    return toDelayMetrics(delays);
  });

const measureHandoff: Run = async (entrant, { ms }) => {
  const { logs } = await crowds(entrant, { processes: [1, 1], ms, holdMs: HOLD_MS });
  const holds = holdsOf(logs);
  const delays = holds.flatMap(({ process, granted }, i) => {
    const previous = holds[i - 1];
    return previous && previous.process !== process ? granted - previous.released : [];
  });
  return toDelayMetrics(delays);
};

function toDelayMetrics(delaysMs: readonly number[]): Figures {
  const micros = delaysMs.map((delay) => delay * 1000);
  return { 'p50 µs': percentile(micros, 50), 'p99 µs': percentile(micros, 99), handoffs: micros.length };
}

export const redisHandOff: Bench = {
  name: 'Redis, handoff of one key between processes, 2 processes × 1 worker',
  settings: `held ${String(HOLD_MS)} ms; from just before the release to the grant in the other process; ${PEER_SETTINGS}`,
  better: 'less',
  contestants: {
    'a bare PUBLISH → message': (scale) => measurePubSub(scale),
    'a PUBLISH from a minimal handoff script': (scale) => measurePubSub(scale, true),
    ...contendedField(measureHandoff),
  },
};
