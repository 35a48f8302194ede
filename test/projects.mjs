// The test projects. The path of a spec selects its project: the tag in `<name>.<tag>.spec.ts`, or else the innermost of
// the folders below. A spec fails on every machine if it starts something that its project does not declare.

/**
 * @typedef {object} Project
 * @property {'test' | 'test:slow' | 'test:faults' | 'test:extras'} command the npm script that runs it, besides `test:all`
 * @property {string[]} [folders] a project without folders has the specs whose tag is its name
 * @property {string[]} [servers] servers that its specs only connect to: a URL, a local program or Docker will do
 * @property {string[]} [needs] local programs, downloads and folders of `tools/`. Its specs may kill these servers
 * @property {string[]} [fullRunNeeds] what the additional cases of a full run need
 * @property {string[]} [versions] the entries of test/versions.mjs that its specs use if a run selects them
 * @property {'always' | 'in a full run'} [serial] when its specs must run one at a time, beside no other spec
 * @property {boolean} [skipsBuild] whether its specs do without `dist`
 */

const SQL = ['postgres', 'mariadb'];
const BACKENDS = ['redis', ...SQL, 'zookeeper'];
/** The lock clients of Python and Java. */
const FOREIGN_CLIENTS = ['redis-py', 'kazoo', 'curator'];
const PRISMA = ['tools/prisma', 'tools/prisma-6'];
const CLIENTS = ['mikro-orm-7', 'mikro-orm-7.1', 'prisma-7', 'prisma-6', 'other-drivers', 'mysql'];

/** @satisfies {Record<string, Project>} */
export const PROJECTS = {
  unit: { command: 'test', folders: ['test/unit', 'test/mutation'], skipsBuild: true },
  integration: { command: 'test', folders: ['test/integration', 'sample-app'] },
  redis: { command: 'test', servers: ['redis'], fullRunNeeds: ['redis'] },
  postgres: { command: 'test', servers: ['postgres'], fullRunNeeds: SQL, versions: CLIENTS },
  sql: { command: 'test', servers: SQL, fullRunNeeds: SQL, versions: CLIENTS },

  slow: {
    command: 'test:slow',
    needs: [...BACKENDS, 'pgbouncer', 'pgpool', 'twemproxy', 'faketime', 'python'],
    versions: CLIENTS,
  },
  package: {
    command: 'test:slow',
    folders: ['test/package'],
    needs: ['redis', 'postgres', 'twemproxy', 'node-24', 'tools/checks'],
  },
  e2e: { command: 'test:slow', folders: ['test/e2e'], needs: ['redis', ...SQL], serial: 'in a full run' },

  faults: {
    command: 'test:faults',
    folders: ['test/faults'],
    needs: [...BACKENDS, ...FOREIGN_CLIENTS, 'pgbouncer', 'gcc', 'python', 'node-24'],
  },
  transactions: {
    command: 'test:faults',
    folders: ['test/faults/fencing', 'test/faults/lost-lease'],
    needs: BACKENDS,
    versions: CLIENTS,
  },
  messages: {
    command: 'test:faults',
    folders: ['test/faults/messages'],
    needs: ['redis', 'rabbitmq', 'nats', 'mosquitto'],
    versions: ['kafka', 'rabbitmq-4'],
  },
  samples: {
    command: 'test:faults',
    folders: ['test/faults/samples', 'test/faults/fleet'],
    needs: BACKENDS,
    serial: 'in a full run',
  },
  harness: {
    command: 'test:faults',
    folders: ['test/faults/harness'],
    needs: [...BACKENDS, 'faketime'],
    serial: 'in a full run',
  },
  timing: {
    command: 'test:faults',
    needs: [...BACKENDS, ...FOREIGN_CLIENTS, 'pgbouncer', 'tools/checks'],
    serial: 'always',
  },

  prisma: { command: 'test:extras', needs: ['redis', ...SQL, ...PRISMA, 'tools/prisma-8'], versions: CLIENTS },
  tools: {
    command: 'test:extras',
    needs: [...SQL, 'node-24', 'tools/clients', 'tools/mikro-orm-7.1', 'tools/typeorm-0.3', ...PRISMA],
    versions: CLIENTS,
  },
  mysql: { command: 'test:extras', needs: ['mysql'] },
  kafka: { command: 'test:extras', servers: ['redis'], needs: ['kafka'] },
  mongodb: { command: 'test:extras', needs: ['mongodb', ...BACKENDS, 'gcc', 'faketime'], serial: 'always' },
  cassandra: { command: 'test:extras', needs: ['cassandra', ...BACKENDS, 'gcc', 'faketime'], serial: 'always' },
  extras: {
    command: 'test:extras',
    needs: [
      ...BACKENDS,
      ...FOREIGN_CLIENTS,
      'valkey',
      'redis-6.2',
      'redis-8',
      'pgbouncer',
      'faketime',
      'chromium',
      'tools/checks',
      'tools/docs',
    ],
    serial: 'always',
  },
};
