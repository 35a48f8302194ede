// The test projects. The path of a spec selects its project: the tag in `<name>.<tag>.spec.ts`, or else the innermost of
// the folders below. A spec fails on every machine if it starts something that its project does not declare.
// Add a project only for specs that have their own download or must run serially.

/**
 * @typedef {object} Project
 * @property {'test' | 'test:slow' | 'test:faults' | 'test:extras'} command the npm script that runs it, besides `test:all`
 * @property {string[]} [tags]
 * @property {string[]} [folders]
 * @property {string[]} [needs] local programs, downloads and folders of `tools/`. Its specs may kill these servers
 * @property {string[]} [versions] the entries of test/versions.mjs that its specs use if a run selects them
 * @property {'always' | 'in a full run'} [serial] when its specs must run one at a time, beside no other spec
 */

const SQL = ['postgres', 'mariadb'];
const BACKENDS = ['redis', ...SQL, 'zookeeper'];
/** The lock clients of Python and Java. */
const FOREIGN_CLIENTS = ['redis-py', 'kazoo', 'curator'];
const PRISMA = ['tools/prisma', 'tools/prisma-6'];
const CLIENTS = ['mikro-orm-6', 'mikro-orm-7.1', 'prisma-7', 'prisma-6', 'other-drivers', 'mysql'];

/**
 * The servers that a spec of `npm test` connects to, by its tag. A URL, a local program or Docker will do. In a full run,
 * such a spec has additional cases, which may control any of these servers.
 *
 * @type {Record<string, string[]>}
 */
export const SERVERS_BY_TAG = { redis: ['redis'], postgres: ['postgres'], sql: SQL };

/** @satisfies {Record<string, Project>} */
export const PROJECTS = {
  main: {
    command: 'test',
    tags: Object.keys(SERVERS_BY_TAG),
    folders: ['test/unit', 'test/mutation', 'test/integration', 'sample-app'],
    versions: CLIENTS,
  },

  slow: {
    command: 'test:slow',
    tags: ['slow'],
    needs: [...BACKENDS, 'pgbouncer', 'pgpool', 'twemproxy', 'faketime', 'python'],
    versions: CLIENTS,
  },
  package: {
    command: 'test:slow',
    folders: ['test/package', 'test/e2e'],
    needs: ['redis', ...SQL, 'twemproxy', 'tools/checks'],
    serial: 'in a full run',
  },

  faults: {
    command: 'test:faults',
    folders: ['test/faults'],
    needs: [...BACKENDS, ...FOREIGN_CLIENTS, 'rabbitmq', 'nats', 'mosquitto', 'pgbouncer', 'gcc', 'python'],
    versions: [...CLIENTS, 'kafka', 'rabbitmq-4'],
  },
  harness: {
    command: 'test:faults',
    folders: ['test/faults/harness', 'test/faults/samples', 'test/faults/fleet'],
    needs: [...BACKENDS, 'faketime'],
    serial: 'in a full run',
  },
  timing: {
    command: 'test:faults',
    tags: ['timing'],
    needs: [...BACKENDS, ...FOREIGN_CLIENTS, 'pgbouncer', 'tools/checks'],
    serial: 'always',
  },

  prisma: {
    command: 'test:extras',
    tags: ['prisma'],
    needs: ['redis', ...SQL, ...PRISMA, 'tools/prisma-8'],
    versions: CLIENTS,
  },
  tools: {
    command: 'test:extras',
    tags: ['tools', 'mysql'],
    needs: [...SQL, 'mysql', 'tools/clients', 'tools/mikro-orm-7.1', 'tools/typeorm-0.3', ...PRISMA],
    versions: CLIENTS,
  },
  kafka: { command: 'test:extras', tags: ['kafka'], needs: ['kafka', 'redis', 'postgres'] },
  mongodb: {
    command: 'test:extras',
    tags: ['mongodb'],
    needs: ['mongodb', ...BACKENDS, 'rabbitmq', 'gcc', 'faketime'],
    serial: 'always',
  },
  cassandra: {
    command: 'test:extras',
    tags: ['cassandra'],
    needs: ['cassandra', 'java-17', ...BACKENDS, 'gcc', 'faketime'],
    serial: 'always',
  },
  extras: {
    command: 'test:extras',
    tags: ['extras'],
    needs: [
      ...BACKENDS,
      ...FOREIGN_CLIENTS,
      'valkey',
      'redis-6.2',
      'redis-8',
      'pgbouncer',
      'faketime',
      'chromium',
      'promtool',
      'tools/checks',
      'tools/docs',
    ],
    serial: 'always',
  },
};
