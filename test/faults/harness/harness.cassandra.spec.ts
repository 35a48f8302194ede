import type { RunningBackend } from './backends/backend-kind.js';
import { cassandraBackend, cassandraClusterBackend } from './backends/cassandra.backends.js';
import { describeFaults } from './describe-faults.js';
import { FAULTS } from './faults/index.js';

/** `npm run faults -- --backend cassandra` also runs the other faults. */
const NAMES = ['kill', 'pause', 'reset', 'blackhole', 'lost-replies', 'restart', 'leader-killed'];

describe.each([
  { topology: 'one Cassandra node', kind: cassandraBackend },
  { topology: 'three Cassandra nodes', kind: cassandraClusterBackend },
])('$topology', ({ kind }) => {
  let backend: RunningBackend;

  // Downloading and starting the nodes can take longer than `describeFaults` allows.
  beforeAll(async () => {
    backend = await kind.start();
  }, 600_000);

  const faults = FAULTS.filter(({ name, applies }) => NAMES.includes(name) && applies(kind));
  const started = { ...kind, start: () => Promise.resolve(backend) };
  describeFaults('under faults', started, faults, { leaseMs: kind.leaseMs, ms: 5_000, processes: 4 });
});
