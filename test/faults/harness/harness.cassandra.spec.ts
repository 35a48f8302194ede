import { downloadJars } from '../../support/servers/cassandra-definition.js';
import { cassandraBackend, cassandraClusterBackend } from './backends/cassandra.backends.js';
import { describeFaults } from './describe-faults.js';
import { FAULTS } from './faults/index.js';

/** `npm run faults -- --backend cassandra` also runs the other faults. */
const NAMES = ['kill', 'pause', 'reset', 'blackhole', 'lost-replies', 'restart', 'leader-killed'];

beforeAll(downloadJars, 300_000);

for (const kind of [cassandraBackend, cassandraClusterBackend]) {
  const faults = FAULTS.filter(({ name, applies }) => NAMES.includes(name) && applies(kind)).map((fault) =>
    fault.id === 'F44' ? { ...fault, description: 'one node is killed and restarts with its data' } : fault,
  );
  const title = `${kind.isVariant ? 'three Cassandra nodes' : 'one Cassandra node'} under faults`;
  describeFaults(title, kind, faults, { leaseMs: kind.leaseMs, ms: 5 * kind.leaseMs, processes: 4 });
}
