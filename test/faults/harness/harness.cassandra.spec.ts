import type { RunningBackend } from './backends/backend-kind.js';
import { cassandraBackend, cassandraClusterBackend } from './backends/cassandra.backends.js';
import { describeFaults } from './describe-faults.js';
import { FAULTS } from './faults/index.js';
import { FULL_RUN_SIZE } from './run-size.js';

describe.each([
  { topology: 'one Cassandra node', kind: cassandraBackend },
  { topology: 'three Cassandra nodes', kind: cassandraClusterBackend },
])('$topology', ({ kind }) => {
  let backend: RunningBackend;

  // Downloading and starting the nodes can take longer than `describeFaults` allows.
  beforeAll(async () => {
    backend = await kind.start();
  }, 600_000);

  const faults = FAULTS.filter(({ applies }) => applies(kind));
  const started = { ...kind, start: () => Promise.resolve(backend) };
  describeFaults('under faults', started, faults, { size: FULL_RUN_SIZE });
});
