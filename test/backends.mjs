// The specs that `npm run test:all -- --backend <name>` runs after a change in a backend.

/**
 * @typedef {object} Selection The specs of one Jest run.
 * @property {keyof typeof import('./projects.mjs').PROJECTS} [project] without it, the specs can be in any project
 * @property {string[]} args the arguments with which Jest selects them
 */

/** These folders test features that are built on a lock, and not the backend itself. */
const FEATURE_FOLDERS = 'test/faults/(fencing|lost-lease|messages|samples|fleet)/';

/**
 * Selects the specs in a backend's folder, and the tests that name the backend in the specs that all backends share.
 *
 * @returns {Selection[]}
 */
function selectFaultSpecs(folder, name) {
  const byName = ['-t', name, `--testPathIgnorePatterns=${folder}|${FEATURE_FOLDERS}`];
  return [
    { project: 'faults', args: [folder] },
    { project: 'timing', args: [folder] },
    { project: 'extras', args: [folder, '/maintenance/'] },
    { project: 'faults', args: byName },
    { project: 'timing', args: byName },
    { project: 'harness', args: byName },
  ];
}

const MARIADB = selectFaultSpecs('/sql/', 'mariadb');
/** @type {Selection} */
const MONGODB = { project: 'mongodb', args: [] };
/** @type {Selection} */
const CASSANDRA = { project: 'cassandra', args: [] };

/** @type {Record<string, Selection[]>} */
export const BACKEND_SPECS = {
  redis: selectFaultSpecs('/redis/', 'redis'),
  postgres: selectFaultSpecs('/sql/', 'postgres'),
  mariadb: MARIADB,
  // One backend serves both databases, and its fault specs use MariaDB.
  mysql: [...MARIADB, { project: 'tools', args: ['[.]mysql[.]spec'] }],
  sqlite: selectFaultSpecs('/sqlite/', 'sqlite'),
  zookeeper: selectFaultSpecs('/zookeeper/', 'zookeeper'),
  mongodb: [MONGODB],
  cassandra: [CASSANDRA],
  'compare-and-swap': [MONGODB, CASSANDRA, { args: ['compare-and-swap'] }],
};
