import { selectMatrixCells } from '../../support/rounds.js';
import { describeFaults } from './describe-faults.js';
import { FAULTS } from './faults/index.js';
import { BACKENDS } from './backends/index.js';
import { mariadbBackend, postgresBackend } from './backends/sql.backends.js';

/**
 * The shortest lease for which SQL backends use their queue. With it, the key of a killed holder is soon free again.
 */
const QUEUED_LEASE_MS = 2_600;
/** The queue faults have a spec file for each backend. */
const SHORT_FAULTS = FAULTS.filter(({ usesQueue }) => !usesQueue);
const isRun = selectMatrixCells(SHORT_FAULTS, BACKENDS, ({ applies }, kind) => applies(kind));

for (const kind of BACKENDS) {
  const faults = SHORT_FAULTS.filter((fault) => isRun(fault, kind));
  if (faults.length > 0) describeFaults(`${kind.name} under faults`, kind, faults);
}

for (const kind of [postgresBackend, mariadbBackend]) {
  const faults = FAULTS.filter(({ name }) => name === 'kill');
  describeFaults(`the queue of ${kind.name} under faults`, kind, faults, { leaseMs: QUEUED_LEASE_MS });
}
