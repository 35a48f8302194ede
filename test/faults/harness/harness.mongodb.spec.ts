import { findMongod } from '../../support/servers/mongodb-definition.js';
import { mongodbBackend, mongodbReplicaSetBackend } from './backends/mongodb.backends.js';
import { describeFaults } from './describe-faults.js';
import { FAULTS } from './faults/index.js';

/** `npm run faults -- --backend mongodb` also runs the other faults. */
const NAMES = ['kill', 'pause', 'reset', 'blackhole', 'lost-replies', 'restart', 'leader-killed', 'minority'];

// The first call may install MongoDB.
beforeAll(() => findMongod(), 300_000);

for (const kind of [mongodbBackend, mongodbReplicaSetBackend]) {
  const faults = FAULTS.filter(({ name, applies }) => NAMES.includes(name) && applies(kind));
  const title = `${kind.isVariant ? 'a MongoDB replica set' : 'a standalone MongoDB server'} under faults`;
  describeFaults(title, kind, faults, { leaseMs: kind.leaseMs, ms: 5 * kind.leaseMs, processes: 4 });
}
