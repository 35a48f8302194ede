import { createNoQuorumError, NodeFailure } from '../../../../lib/backends/redis/quorum/quorum.errors.js';
import { getPauseMs, markAsPause } from '../../../../lib/core/backend/grant-pause.js';
import { LockBackendError } from '../../../../lib/core/index.js';

const createOutage = () => new LockBackendError('Unavailable.', { outcome: 'unknown', transient: true });
const createPause = (ms: number) => markAsPause(createOutage(), ms);

it.each([
  ['when the first pause ends', [createPause(9_000), createPause(4_000)], 4_000],
  ['soon, if a server that is down may be back before that', [createPause(9_000), createOutage()], 400],
])('a quorum without a majority is asked again %s', (_, causes, expectedMs) => {
  const failures = causes.map((cause) => new NodeFailure('node', cause));
  expect(getPauseMs(createNoQuorumError('grant the lock', 'k', failures, { total: 3, needed: 2 }))).toBe(expectedMs);
});
