const FAULTS = 'test/faults/';
/** The tests that users copy with the sample application. */
const SAMPLE = ['sample-app/src/', 'sample-app/test/app.e2e-spec.ts'];
const CLIENTS = 'test/integration/fencing/clients/';
/** The rules on PostgreSQL for each database client of the default installation, and the clients' main specs. */
const QUICK_CLIENT_SPECS = [
  'registration',
  'drizzle/pg-and-postgres-js-rules',
  'knex/rules',
  'kysely/rules',
  'mikro-orm/rules',
  'nestjs-cls/rules',
  'pools/pg-rules',
  'sequelize/rules',
  'typeorm/rules',
  'typeorm/fenced-update',
  'typeorm/injected-repository',
  'typeorm/joined-repositories',
  'typeorm/locked-method',
];
/** The specs of `npm test`, except those in `TOO_SLOW`. It has five minutes on two cores, including the installation. */
const QUICK = [
  ...SAMPLE,
  'test/unit/',
  'test/mutation/',
  'test/integration/nest/',
  'test/integration/backends/memory.spec.ts',
  'test/integration/backends/redis/redis.spec.ts',
  'test/integration/backends/sql/sql.spec.ts',
  'test/integration/backends/sqlite/sqlite.spec.ts',
  'test/integration/fencing/backends.spec.ts',
  ...QUICK_CLIENT_SPECS.map((name) => `${CLIENTS}${name}.spec.ts`),
];
/** The slowest specs in the folders of `QUICK`. They run in `test:slow`. */
const TOO_SLOW = [
  'test/unit/backends/compare-and-swap/lock.record.spec.ts',
  'test/unit/core/refresh-takeover.spec.ts',
  'test/unit/keys/format-key.spec.ts',
  'test/unit/keys/key.property.spec.ts',
  'test/unit/nest/cron.differential.spec.ts',
  'test/unit/nest/delivery.spec.ts',
  'test/integration/nest/batch/failures.spec.ts',
  'test/integration/nest/batch/other-commits.spec.ts',
  'test/integration/nest/call-outcome.spec.ts',
  'test/integration/nest/dashboard/',
  'test/integration/nest/disconnects.spec.ts',
  'test/integration/nest/escaped-keys.spec.ts',
  'test/integration/nest/event-handlers.spec.ts',
  'test/integration/nest/jobs/schedule-change.spec.ts',
  'test/integration/nest/jobs/timers.spec.ts',
  'test/integration/nest/lost-holder.spec.ts',
  'test/integration/nest/observe.spec.ts',
  'test/integration/nest/on-unavailable.spec.ts',
  'test/integration/nest/running-calls.spec.ts',
  'test/integration/nest/shutdown.spec.ts',
  'test/integration/nest/traced.spec.ts',
];
/** The specs of `test:slow` that mostly install packages or start whole applications. */
const PACKAGE = ['test/package/', 'test/e2e/', 'test/integration/security/', 'test/integration/scripts/'];
const PRISMA = `${CLIENTS}prisma/`;
/** Specs that `npm test`, `test:slow` and `test:faults` omit. `test:extras` runs most of them. */
export const ONLY_IN_ALL = [
  'old-drivers.spec.ts', // Installs old versions of all drivers.
  'mysql-8.spec.ts', // Installs MySQL, which Debian does not package.
  '[^/]+[.]mongodb.spec.ts', // Installs MongoDB, which Debian does not package.
  '[^/]+[.]tools.spec.ts', // Installs the database clients in tools/.
  PRISMA, // Installs Prisma.
  'kafka.spec.ts', // Downloads Kafka with Maven.
  'frozen-process.spec.ts', // Freezes a real process for seconds. A unit test covers it with a fake clock.
  'dashboard-page.spec.ts', // Installs Chromium.
  '[^/]+[.]cassandra.spec.ts', // Downloads Cassandra with Maven.
  '[^/]+[.]extras.spec.ts', // Takes too long for every run, usually because it restarts replicated servers.
  'old-program.spec.ts', // Checks a fixture of other specs.
  'flash-sale-under-faults.spec.ts', // Combines faults that other specs inject one at a time.
];
/** The specs that `test:newest` runs for the drivers of the backends. */
const DRIVERS = [
  'test/integration/backends/cassandra/adapter.cassandra.spec.ts',
  'test/integration/backends/mongodb/',
  'test/integration/backends/redis/',
  'test/integration/backends/sql/',
  'test/integration/backends/sqlite/',
  'test/integration/backends/zookeeper/',
];

/** Specs with an upper bound on real time, in any folder: `*.timing.spec.ts`, `*.timing.mongodb.spec.ts` and so on. */
const TIMING = '[^/]+[.]timing[.]';
const TIMING_STAGE = ['--testMatch=**/*.timing.*spec.ts', '--maxWorkers=1'];

const IN_NPM_TEST = `(?!${TOO_SLOW.join('|')})(${QUICK.join('|')})`;

const except = (...paths) => `--testPathIgnorePatterns=/(${paths.join('|')})`;
const within = (path) => `--testMatch=**/${path}${path.endsWith('/') ? '**/*.spec.ts' : ''}`;

/** Returns the Jest arguments of each stage. A spec belongs to the first stage that has its path or one of its folders. */
function divide(stages, excluded = []) {
  const taken = [...excluded];
  /** @type {Record<string, string[]>} */
  const runs = {};
  for (const [name, { paths, isSerial }] of Object.entries(stages)) {
    runs[name] = paths.map(within);
    if (taken.length > 0) runs[name].push(except(...taken));
    if (isSerial) runs[name].push('--maxWorkers=1');
    taken.push(...paths);
  }
  return runs;
}

/** The stages of `test:all`. With all rounds, each spec of a serial stage keeps every core busy. */
const FULL_STAGES = {
  'fault-matrix': { paths: ['test/faults/harness/harness.spec.ts'], isSerial: true },
  harness: { paths: ['test/faults/harness/'], isSerial: true },
  samples: {
    paths: [
      ...SAMPLE,
      'test/e2e/',
      'test/faults/samples/',
      'test/faults/fleet/',
      'test/faults/refresh.spec.ts',
      'test/faults/mixed-versions/mixed-fleet.mongodb.spec.ts',
      'test/integration/backends/cassandra/conformance.cassandra.spec.ts',
    ],
    isSerial: true,
  },
  transactions: { paths: ['test/faults/fencing/', 'test/integration/fencing/'] },
  compatibility: { paths: ['test/package/', 'test/faults/mixed-versions/', 'test/faults/messages/'] },
  faults: { paths: [FAULTS] },
  specs: { paths: ['test/'] },
};

/** Selects Prisma's tests in the specs that test every client. */
export const ONLY_PRISMA = '--testNamePattern=Prisma';

/** The quick rounds of what needs a large download or much time. The specs of a serial stage keep every core busy. */
const EXTRA_STAGES = {
  prisma: [within(PRISMA), except(TIMING)],
  'prisma-rounds': [
    within('test/faults/fencing/accounting/accounting.spec.ts'),
    within('test/faults/fencing/differential/differential.spec.ts'),
    within('test/faults/fencing/closed-before-rollback.spec.ts'),
    within('test/faults/lost-lease/batches/batches.spec.ts'),
    ONLY_PRISMA,
  ],
  clients: [within('*.tools.spec.ts'), except(PRISMA)],
  mongodb: [within('*.mongodb.spec.ts'), '--maxWorkers=1'],
  mysql: [within('mysql-8.spec.ts')],
  cassandra: [within('*.cassandra.spec.ts'), '--maxWorkers=1'],
  kafka: [within('kafka.spec.ts')],
  others: [within('*.extras.spec.ts'), '--maxWorkers=1'],
};

/** The Jest runs of each command: stage name and arguments. */
export const SUITES = {
  default: divide({ specs: { paths: QUICK } }, [TIMING, ...TOO_SLOW, ...ONLY_IN_ALL]),
  slow: {
    specs: [except(FAULTS, TIMING, ...PACKAGE, IN_NPM_TEST, ...ONLY_IN_ALL)],
    package: [...PACKAGE.map(within), except(TIMING, ...ONLY_IN_ALL)],
  },
  faults: {
    ...divide({ faults: { paths: [FAULTS] } }, [TIMING, ...ONLY_IN_ALL]),
    timing: [...TIMING_STAGE, except(...ONLY_IN_ALL)],
  },
  extras: EXTRA_STAGES,
  all: { ...divide(FULL_STAGES, [TIMING]), timing: TIMING_STAGE },
  newest: divide(
    {
      nest: { paths: ['test/integration/nest/', 'test/unit/nest/'] },
      clients: { paths: ['test/integration/fencing/'] },
      drivers: { paths: DRIVERS },
      transactions: {
        paths: ['test/faults/fencing/accounting/', 'test/faults/fencing/differential/', 'test/faults/fencing/pools/'],
      },
      messages: { paths: ['test/faults/messages/'] },
    },
    // The first compares the lock files with the manual, and the second tests a page in the browser.
    ['tested-versions.spec.ts', 'dashboard-page.spec.ts'],
  ),
};

/** The environment of each command's specs. Only a full run includes every client and transport. */
export const ENVIRONMENTS = {
  extras: { LOCKED_WITH_PRISMA: '1' },
  all: { LOCKED_ALL_ROUNDS: '1' },
  newest: { LOCKED_ALL_ROUNDS: '1', ACCOUNTING_SEEDS: '1', DIFFERENTIAL_SEEDS: '2' },
};

const STAGES_WITHOUT_SPECS = { default: ['checks'], all: ['checks', 'mutants'] };

/** Returns the names of a command's stages, in the order in which they run. */
export const listStages = (suite) => [...(STAGES_WITHOUT_SPECS[suite] ?? []), ...Object.keys(SUITES[suite])];

/** The specs among which a command's own Jest arguments select. Without an entry, they select among all specs. */
export const SCOPES = { slow: [except(FAULTS, IN_NPM_TEST)], faults: [within(FAULTS)] };
