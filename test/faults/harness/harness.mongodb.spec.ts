import { findMongod } from '../../support/servers/mongodb-definition.js';
import { mongodbBackend, mongodbReplicaSetBackend } from './backends/mongodb.backends.js';
import { describeFaults } from './describe-faults.js';
import { FAULTS } from './faults/index.js';
import { FULL_RUN_SIZE } from './run-size.js';

// The first call may install MongoDB.
beforeAll(() => findMongod(), 300_000);

for (const kind of [mongodbBackend, mongodbReplicaSetBackend]) {
  const faults = FAULTS.filter(({ applies }) => applies(kind));
  const title = `${kind.isVariant ? 'a MongoDB replica set' : 'a standalone MongoDB server'} under faults`;
  describeFaults(title, kind, faults, { size: FULL_RUN_SIZE });
}
