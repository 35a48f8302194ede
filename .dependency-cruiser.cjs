// The import rules, which `npm run check` enforces. Type imports count too, because they end up in the published types.
//
// The main rules keep optional packages optional:
// - `core/` imports only Node's built-in modules and `ms`.
// - A backend imports the core, its own driver and the code that it builds on, but not NestJS.
// - `fencing/` imports no driver or ORM, except in `clients/typeorm/` and `clients/mongodb/`.
// - `nest/` imports no driver, and no backend except memory. It loads other backends and the TypeORM support with a
//   literal `import()` when they are needed.
// - `sample-app/` imports the package by its name, as a user would.

const CORE = '^lib/core/';
/** Fencing, without the folders that import the types of a peer. */
const FENCING = '^lib/fencing/(?!clients/(typeorm|mongodb)/)';
const FENCING_CHECK = '^lib/fencing/check/';
const FENCING_ENGINE = '^lib/fencing/transaction/';
const FENCED_TRANSACTIONS = '^lib/fencing/clients/typeorm/';
const MONGODB_FENCING = '^lib/fencing/clients/mongodb/';
const NEST_LAYER = ['^lib/nest/', '^lib/[^/]+$'];
/** The module that loads a backend for a URL. */
const LOADER = '^lib/backends/backend\\.loader\\.ts$';
const NEST = ['(^|/)node_modules/@nestjs/(common|core)/', '(^|/)node_modules/rxjs/'];
/** The lock module of NestJS itself, an optional peer that few applications install. */
const NEST_LOCKS = '(^|/)@nestjs/locks(/|$)';
/** The folders in `lib/monitoring/` that are subpaths, each with its optional peer. */
const INTEGRATIONS = {
  opentelemetry: '@opentelemetry/api',
  'prom-client': 'prom-client',
  terminus: '@nestjs/terminus',
};
const MONITORING_BASE = ['^lib/monitoring/(metrics/|[^/]+$)', CORE, '^lib/nest/', ...NEST];
/** The folders in `lib/core/`, lowest first. */
const CORE_LAYERS = [
  'util',
  'async-context',
  'time',
  'warnings',
  'contract',
  'unhandled-errors',
  'keys',
  'diagnostics',
  'backend',
  'lease',
  'queue',
  'operations',
  'call',
  'recipes',
];
/** The folders in `lib/nest/`, lowest first. */
const NEST_FOLDERS = [
  'metadata',
  'results',
  'schedule',
  'service',
  'messages',
  'errors',
  'invocation',
  'batch',
  'decorators',
  'lifecycle',
  'module',
  'dashboard',
  'nestjs-locks',
];
/** The folders in `lib/backends/redis/` that connect to a server, lowest first. */
const REDIS_LAYERS = ['client', 'sentinel', 'connections'];
const npm = (...names) => names.map((name) => `(^|/)node_modules/(@types/)?${name}/`);

/**
 * Creates a rule that lets `from` import only `to` (resolved paths) and, unless `pure` is set, Node's built-in modules.
 */
const allowOnly = (name, from, to, { pure = false } = {}) => ({
  name,
  severity: 'error',
  from: { path: from },
  to: { pathNot: to, ...(pure ? {} : { dependencyTypesNot: ['core'] }) },
});

module.exports = {
  forbidden: [
    allowOnly('core-needs-only-ms', CORE, [CORE, ...npm('ms')]),
    ...CORE_LAYERS.map((layer, index) =>
      allowOnly(`core-${layer}-imports-only-lower-layers`, `${CORE}${layer}/`, [
        `${CORE}(${CORE_LAYERS.slice(0, index + 1).join('|')})/`,
        // Operators read the stored formats of jobs. See "Source layout" in docs/internals/architecture.md.
        ...(layer === 'operations'
          ? [`${CORE}recipes/jobs/records/job[-.](record|status|facts(\\.repository)?)\\.ts$`]
          : []),
        ...npm('ms'),
      ]),
    ),
    allowOnly(
      'keys-are-pure',
      '^lib/keys/',
      ['^lib/(core/)?keys/', '^lib/core/(contract/(errors|key)|util/edit-distance)\\.ts$', ...npm('acorn')],
      {
        pure: true,
      },
    ),
    allowOnly('sql-needs-only-core', '^lib/sql-common/', ['^lib/sql-common/', CORE], { pure: true }),
    allowOnly('fencing-check-needs-only-core', FENCING_CHECK, [FENCING_CHECK, '^lib/sql-common/', CORE]),
    allowOnly('fencing-engine-imports-no-client', FENCING_ENGINE, [
      FENCING_ENGINE,
      FENCING_CHECK,
      '^lib/sql-common/',
      CORE,
    ]),
    allowOnly('fencing-needs-no-driver', FENCING, [FENCING, MONGODB_FENCING, '^lib/sql-common/', CORE]),
    allowOnly('fenced-transactions-need-no-backend', FENCED_TRANSACTIONS, [
      '^lib/(fencing|sql-common)/',
      CORE,
      ...npm('typeorm'),
    ]),
    allowOnly('memory-needs-only-core', '^lib/backends/memory/', ['^lib/backends/memory/', CORE]),
    allowOnly('compare-and-swap-needs-only-core', '^lib/backends/compare-and-swap/', [
      '^lib/backends/compare-and-swap/',
      CORE,
    ]),
    allowOnly('redis-needs-only-core-and-ioredis', '^lib/backends/redis/', [
      '^lib/backends/redis/',
      CORE,
      ...npm('ioredis'),
    ]),
    ...REDIS_LAYERS.map((layer, index) =>
      allowOnly(`redis-${layer}-imports-only-lower-layers`, `^lib/backends/redis/${layer}/`, [
        `^lib/backends/redis/(${REDIS_LAYERS.slice(0, index + 1).join('|')})/`,
        CORE,
        ...npm('ioredis'),
      ]),
    ),
    allowOnly('sql-backends-need-only-core-and-drivers', '^lib/backends/sql/', [
      '^lib/backends/sql/',
      '^lib/sql-common/',
      CORE,
      ...npm('pg', 'mysql2', 'better-sqlite3', 'libsql'),
    ]),
    allowOnly('typeorm-needs-only-core-and-typeorm', '^lib/backends/typeorm/', [
      '^lib/backends/(sql|typeorm)/',
      '^lib/(fencing|sql-common)/',
      CORE,
      ...npm('typeorm'),
    ]),
    allowOnly('zookeeper-needs-only-core-and-its-client', '^lib/backends/zookeeper/', [
      '^lib/backends/zookeeper/',
      CORE,
      ...npm('node-zookeeper-client'),
    ]),
    allowOnly('monitoring-needs-no-integration', '^lib/monitoring/(metrics/|[^/]+$)', MONITORING_BASE),
    ...Object.entries(INTEGRATIONS).map(([folder, peer]) =>
      allowOnly(`${folder}-needs-only-its-peer`, `^lib/monitoring/${folder}/`, [
        `^lib/monitoring/${folder}/`,
        ...MONITORING_BASE,
        ...npm(peer),
      ]),
    ),
    allowOnly('cli-needs-no-nestjs', '^lib/cli/', [
      '^lib/(cli|sql-common|backends/(?!typeorm/))',
      FENCING,
      CORE,
      ...npm('ioredis', 'pg', 'mysql2'),
    ]),
    allowOnly('mongodb-fencing-needs-no-backend', MONGODB_FENCING, [
      '^lib/fencing/(?!clients/typeorm/)',
      CORE,
      ...npm('mongodb'),
    ]),
    allowOnly('mongodb-needs-only-core-and-its-driver', '^lib/backends/mongodb/', [
      '^lib/backends/(compare-and-swap|mongodb)/',
      MONGODB_FENCING,
      CORE,
      ...npm('mongodb'),
    ]),
    allowOnly('cassandra-needs-only-core-and-its-driver', '^lib/backends/cassandra/', [
      '^lib/backends/(cassandra|compare-and-swap)/',
      CORE,
      ...npm('cassandra-driver'),
    ]),
    allowOnly('testing-needs-only-nest-peers', '^lib/testing/', [
      '^lib/(?!backends/(?!memory/)|fencing/clients/typeorm/)',
      ...NEST,
    ]),
    allowOnly('nest-layer-imports-no-driver', NEST_LAYER, [
      ...NEST_LAYER,
      '^lib/(core|keys|backends/memory)/',
      // A backend that is configured by URL is loaded with `import()`. A rule below forbids static imports.
      '^lib/backends/',
      FENCED_TRANSACTIONS,
      FENCING,
      ...NEST,
      NEST_LOCKS,
    ]),
    ...NEST_FOLDERS.map((layer, index) => ({
      name: `nest-${layer}-imports-only-lower-layers`,
      severity: 'error',
      from: { path: `^lib/nest/${layer}/` },
      to: { path: NEST_LAYER, pathNot: `^lib/nest/(${NEST_FOLDERS.slice(0, index + 1).join('|')})/` },
    })),
    {
      name: 'only-the-adapter-imports-nestjs-locks',
      severity: 'error',
      from: { pathNot: '^lib/nest/nestjs-locks/' },
      to: { path: NEST_LOCKS },
    },
    {
      name: 'nothing-imports-the-nestjs-locks-adapter',
      severity: 'error',
      from: { pathNot: '^lib/nest/nestjs-locks/' },
      to: { path: '^lib/nest/nestjs-locks/' },
    },
    {
      name: 'nest-layer-loads-backends-dynamically',
      severity: 'error',
      from: { path: [...NEST_LAYER, LOADER] },
      to: { path: ['^lib/backends/(?!memory/)', FENCED_TRANSACTIONS], pathNot: LOADER, dynamic: false },
    },
    {
      name: 'sample-imports-the-package-by-name',
      severity: 'error',
      from: { path: '^sample-app/' },
      to: { path: ['^lib/', '^dist/'], dependencyTypes: ['local'] },
    },
    {
      name: 'sample-app-does-not-import-demos',
      severity: 'error',
      from: { path: '^sample-app/(src|test)/' },
      to: { path: '^sample-app/(?!src/)' },
    },
    {
      name: 'no-private-nest-imports',
      severity: 'error',
      from: { path: '^(lib|sample-app)/' },
      to: { path: '(^|/)@nestjs/[^/]+/(?!(dist/)?index\\.(js|d\\.ts)$)' },
    },
    {
      // Decorator metadata references classes while modules load. In a cycle, one of the classes is still undefined.
      name: 'no-circular',
      severity: 'error',
      from: {},
      to: { circular: true },
    },
  ],
  options: {
    doNotFollow: { path: ['node_modules', '^dist'] },
    tsPreCompilationDeps: true,
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['types', 'import', 'node', 'default'] },
  },
};
