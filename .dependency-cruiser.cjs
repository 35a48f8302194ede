// Who may import whom: the table of docs/internals/architecture.md. Type imports count: they end up in the published types.

const CORE = '^lib/core/';
const FENCING = '^lib/fencing/(?!typeorm/)';
const FENCED = '^lib/fencing/typeorm/';
const NEST_PART = ['^lib/nest/', '^lib/[^/]+$'];
/** From the URL of a store to its code. */
const LOADER = '^lib/backends/backend\\.loader\\.ts$';
const NEST = ['(^|/)node_modules/@nestjs/(common|core)/', '(^|/)node_modules/rxjs/'];
/** Nest's own lock module, which few applications have. */
const NEST_LOCKS = '(^|/)@nestjs/locks(/|$)';
const npm = (...names) => names.map((name) => `(^|/)node_modules/(@types/)?${name}/`);

/** All that `from` may import is `to` (paths after resolution) and, unless it is `pure`, Node's own modules. */
const only = (name, from, to, { pure = false } = {}) => ({
  name,
  severity: 'error',
  from: { path: from },
  to: { pathNot: to, ...(pure ? {} : { dependencyTypesNot: ['core'] }) },
});

module.exports = {
  forbidden: [
    only('core-stands-alone', CORE, [CORE, ...npm('ms')]),
    only('keys-are-pure', '^lib/keys/', ['^lib/keys/', '^lib/core/(contract/errors|util/edit-distance)\\.ts$'], {
      pure: true,
    }),
    only('sql-needs-only-core', '^lib/sql-common/', ['^lib/sql-common/', CORE], { pure: true }),
    only('fencing-needs-no-driver', FENCING, [FENCING, '^lib/sql-common/', CORE]),
    only('fenced-transactions-need-no-backend', FENCED, ['^lib/(fencing|sql-common)/', CORE, ...npm('typeorm')]),
    only('memory-needs-only-core', '^lib/backends/memory/', ['^lib/backends/memory/', CORE]),
    only('redis-needs-only-core-and-ioredis', '^lib/backends/redis/', [
      '^lib/backends/redis/',
      CORE,
      ...npm('ioredis'),
    ]),
    only('sql-stores-need-only-core-and-drivers', '^lib/backends/sql/', [
      '^lib/backends/sql/',
      '^lib/sql-common/',
      CORE,
      ...npm('pg', 'mysql2', 'better-sqlite3', 'libsql'),
    ]),
    only('typeorm-needs-only-core-and-typeorm', '^lib/backends/typeorm/', [
      '^lib/backends/(sql|typeorm)/',
      '^lib/(fencing|sql-common)/',
      CORE,
      ...npm('typeorm'),
    ]),
    only('zookeeper-needs-only-core-and-its-client', '^lib/backends/zookeeper/', [
      '^lib/backends/zookeeper/',
      CORE,
      ...npm('node-zookeeper-client'),
    ]),
    only('testing-needs-no-peer-but-nest', '^lib/testing/', [
      '^lib/(?!backends/(?!memory/)|fencing/typeorm/)',
      ...NEST,
    ]),
    only('nest-part-loads-no-store', NEST_PART, [
      ...NEST_PART,
      '^lib/(core|keys|backends/memory)/',
      // A backend given as a URL is loaded by `import()`; the rule below refuses the static form.
      '^lib/backends/',
      FENCED,
      ...NEST,
      ...npm('croner'),
      NEST_LOCKS,
    ]),
    {
      name: 'only-its-store-needs-nestjs-locks',
      severity: 'error',
      from: { pathNot: '^lib/nest/nestjs-locks/' },
      to: { path: NEST_LOCKS },
    },
    {
      name: 'nothing-loads-the-store-of-nestjs-locks',
      severity: 'error',
      from: { pathNot: '^lib/nest/nestjs-locks/' },
      to: { path: '^lib/nest/nestjs-locks/' },
    },
    {
      name: 'nest-part-loads-stores-by-import-call',
      severity: 'error',
      from: { path: [...NEST_PART, LOADER] },
      to: { path: ['^lib/backends/(?!memory/)', FENCED], pathNot: LOADER, dynamic: false },
    },
    {
      name: 'sample-uses-the-package-by-its-name',
      severity: 'error',
      from: { path: '^sample-app/' },
      to: { path: ['^lib/', '^dist/'], dependencyTypes: ['local'] },
    },
    {
      name: 'sample-app-does-not-import-demos',
      severity: 'error',
      from: { path: '^sample-app/app/' },
      to: { path: '^sample-app/(?!app/)' },
    },
    {
      name: 'nothing-private-of-nest',
      severity: 'error',
      from: { path: '^(lib|sample-app)/' },
      to: { path: '(^|/)@nestjs/[^/]+/(?!(dist/)?index\\.(js|d\\.ts)$)' },
    },
    {
      // Decorator metadata reads its classes while modules load: in a circle one of them is not there yet.
      name: 'no-circle',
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
