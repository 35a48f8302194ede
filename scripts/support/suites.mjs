const FAULTS = 'test/faults/';
/** The specs of `test:slow`. Add the slowest files here if `npm test` comes close to five minutes on two cores. */
const SLOW = [
  'test/package/',
  'test/e2e/',
  'test/integration/security/',
  'test/integration/scripts/',
  'test/integration/backends/operations.spec.ts',
  'test/integration/backends/redis/redis-ioredis-6.spec.ts',
  'test/integration/backends/redis/redis-quorum.spec.ts',
  'test/integration/cli/commands.spec.ts',
  'test/integration/nest/jobs/schedule-change.spec.ts',
  'test/integration/nest/jobs/timers.spec.ts',
  'test/integration/nest/traced.spec.ts',
];
/** With all rounds, each of these specs keeps every core busy, so they run one at a time. */
const CPU_BOUND = [
  'test/faults/harness/',
  'test/faults/samples/',
  'test/faults/fleet/',
  'test/e2e/',
  'test/faults/refresh.spec.ts',
  'test/faults/mixed-versions/mixed-fleet.mongodb.spec.ts',
];
/** Specs that only `test:all` runs. */
export const ONLY_IN_ALL = [
  'old-drivers.spec.ts', // Installs old versions of all drivers.
  'mysql-8.spec.ts', // Installs MySQL, which Debian does not package.
  '[^/]+[.]mongodb.spec.ts', // Installs MongoDB, which Debian does not package.
  '[^/]+[.]tools.spec.ts', // Installs the database clients in tools/.
  'kafka.spec.ts', // Downloads Kafka with Maven.
  'frozen-process.spec.ts', // Freezes a real process for seconds. A unit test covers it with a fake clock.
  'dashboard-page.spec.ts', // Installs Chromium.
  '[^/]+[.]cassandra.spec.ts', // Downloads Cassandra with Maven.
  'old-program.spec.ts', // Checks a fixture of other specs.
  'flash-sale-under-faults.spec.ts', // Combines faults that other specs inject one at a time.
];

const except = (...paths) => `--testPathIgnorePatterns=/(${paths.join('|')})`;
const within = (path) => `--testMatch=**/${path}${path.endsWith('/') ? '**/*.spec.ts' : ''}`;

/** The Jest runs of each command: stage name and arguments. */
export const SUITES = {
  default: { specs: [except(FAULTS, ...SLOW, ...ONLY_IN_ALL)] },
  slow: { 'slow specs': [...SLOW.map(within), except(...ONLY_IN_ALL)] },
  faults: { faults: [within(FAULTS), except(...ONLY_IN_ALL)] },
  all: {
    'fault harness and e2e': [...CPU_BOUND.map(within), '--maxWorkers=1'],
    specs: [except(...CPU_BOUND, ...SLOW)],
    'slow specs': [...SLOW.map(within), except(...CPU_BOUND)],
  },
};

/** The specs among which a command's own Jest arguments select. Without an entry, they select among all specs. */
export const SCOPES = { slow: SLOW.map(within), faults: [within(FAULTS)] };
