// The versions, drivers and servers that a run can select with `--with <name>,<name>` or LOCKED_WITH. Naming a member of a
// group replaces the defaults of that group. `all` selects everything that one process can load.

/**
 * @typedef {object} Version
 * @property {string} title its name in the summary of a run
 * @property {string} [group]
 * @property {boolean} [isDefault] whether `npm test` has it
 * @property {string[]} [needs] what it adds to the `needs` of the projects that list it
 * @property {Record<string, number | string>} [packages] major or minor versions that replace or add to those of package.json, in a temporary copy
 * @property {boolean} [keepsOtherPackages] whether the NestJS packages that `packages` does not list keep their version
 * @property {string} [tag] the tag of the specs that test it even if it is not selected
 * @property {string[]} [specs] the paths that `--only` runs, as regular expressions
 * @property {string} [tests] a regular expression for the names of its tests, if those specs also test other clients
 */

/**
 * Pins what the tests install without a lock file, including indirect dependencies: npm ignores every version that was
 * published after the start of this day, in UTC. test/README.md says how to update it.
 */
export const PUBLISHED_BEFORE = '2027-01-08';

/** Returns npm's options for that date. There are none with LOCKED_UNPINNED, which `test:newest` sets. */
export const listPinOptions = () => (process.env.LOCKED_UNPINNED ? [] : [`--before=${PUBLISHED_BEFORE}`]);

const NESTJS_SPECS = [
  'test/(unit|integration)/nest/',
  'test/unit/monitoring/',
  'test/integration/monitoring/(application|lifecycle|read-only|sentry)',
  'test/faults/messages/rabbitmq-(observables|interceptors)',
];

/** The specs that run for each result of `listClients()`. */
const CLIENT_SPECS = [
  'fencing/clients/(added-trips|event-listeners|event-publishers|late-tasks|mysql-session|outside-writes.slow|replaced-transaction|transaction-end)',
  'fencing/clients/nestjs-cls/handlers',
  'fencing/failed-login',
  'test/faults/fencing/(closed-before-rollback|idle-turns|paused-transfer|registered-client-limits|pools/mysql2-rules)',
  'test/faults/.*/(accounting/accounting|differential/differential|batches/batches).spec',
];

/** @satisfies {Record<string, Version>} */
export const VERSIONS = {
  'nestjs-12': { title: 'NestJS 12', group: 'nestjs', isDefault: true },
  /** The last version that orders the hooks of modules by their distance alone. */
  'nestjs-12.7': {
    title: 'NestJS 12.7',
    group: 'nestjs',
    specs: [
      'test/integration/nest/(module-graphs|module-order|lazy-modules|leader|cqrs-shutdown)',
      'test/integration/monitoring/lifecycle',
    ],
    packages: {
      '@nestjs/common': '12.7',
      '@nestjs/core': '12.7',
      '@nestjs/platform-express': '12.7',
      '@nestjs/testing': '12.7',
    },
    keepsOtherPackages: true,
  },
  'nestjs-11': {
    title: 'NestJS 11',
    group: 'nestjs',
    specs: NESTJS_SPECS,
    packages: {
      '@nestjs/apollo': 13,
      '@nestjs/bullmq': 11,
      '@nestjs/cache-manager': 3,
      '@nestjs/common': 11,
      '@nestjs/config': 4,
      '@nestjs/core': 11,
      '@nestjs/cqrs': 11,
      '@nestjs/event-emitter': 3,
      '@nestjs/graphql': 13,
      '@nestjs/microservices': 11,
      '@nestjs/mongoose': 11,
      '@nestjs/platform-express': 11,
      '@nestjs/platform-fastify': 11,
      '@nestjs/platform-socket.io': 11,
      '@nestjs/platform-ws': 11,
      '@nestjs/schedule': 6,
      '@nestjs/terminus': 11,
      '@nestjs/testing': 11,
      '@nestjs/typeorm': 11,
      '@nestjs/websockets': 11,
      nats: 2,
    },
  },
  'nestjs-10': {
    title: 'NestJS 10',
    group: 'nestjs',
    specs: [...NESTJS_SPECS, 'test/integration/monitoring/', 'test/faults/messages/'],
    packages: {
      '@apollo/server': 4,
      '@nestjs/apollo': 12,
      '@nestjs/bullmq': 10,
      '@nestjs/common': 10,
      '@nestjs/config': 3,
      '@nestjs/core': 10,
      '@nestjs/cqrs': 10,
      '@nestjs/event-emitter': 2,
      '@nestjs/graphql': 12,
      '@nestjs/microservices': 10,
      '@nestjs/platform-express': 10,
      '@nestjs/platform-fastify': 10,
      '@nestjs/platform-socket.io': 10,
      '@nestjs/platform-ws': 10,
      '@nestjs/schedule': 4,
      '@nestjs/testing': 10,
      '@nestjs/websockets': 10,
      nats: 2,
      // It supports NestJS 10, and the health indicator needs it.
      '@nestjs/terminus': 11,
      // These support NestJS 10. Their previous versions need an older cache-manager, Mongoose and TypeORM.
      '@nestjs/cache-manager': 3,
      '@nestjs/mongoose': 11,
      '@nestjs/typeorm': 11,
    },
  },

  'mikro-orm-7': { title: 'MikroORM 7', group: 'mikro-orm', isDefault: true },
  'mikro-orm-6': {
    title: 'MikroORM 6',
    group: 'mikro-orm',
    needs: ['tools/mikro-orm-6'],
    specs: ['test/.*/fencing/.*mikro-orm', 'fencing/clients/commit.slow', ...CLIENT_SPECS],
    // Each test of idle-turns, and one of event-publishers, has all clients.
    tests: 'MikroORM|joined methods that take turns|in the transaction of every client',
  },
  'mikro-orm-7.1': {
    title: 'MikroORM 7.1',
    group: 'mikro-orm',
    needs: ['tools/mikro-orm-7.1'],
    specs: ['clients/mikro-orm/branches'],
  },

  'nestjs-cls-6': {
    title: 'nestjs-cls 6',
    specs: ['test/integration/fencing/clients/nestjs-cls/'],
    packages: { 'nestjs-cls': 6, '@nestjs-cls/transactional': 3, '@nestjs-cls/transactional-adapter-mongoose': 1 },
    keepsOtherPackages: true,
  },

  'mongodb-8': {
    title: 'the MongoDB driver 8',
    specs: ['test/integration/backends/mongodb/', 'test/integration/fencing/clients/mongodb/'],
    packages: { mongodb: 8 },
    keepsOtherPackages: true,
  },

  'prisma-8': { title: 'Prisma 8', tag: 'prisma' },
  'prisma-7': { title: 'Prisma 7', needs: ['tools/prisma'], tag: 'prisma' },
  'prisma-6': { title: 'Prisma 6', needs: ['tools/prisma-6'], tag: 'prisma' },
  'typeorm-0.3': { title: 'TypeORM 0.3', tag: 'tools' },
  /** `mariadb` with Knex and Sequelize, postgres.js with Kysely, and an unsafe version of Kysely. */
  'other-drivers': { title: 'the other drivers of the clients', needs: ['tools/clients'] },

  postgres: { title: 'the clients on PostgreSQL', group: 'database', isDefault: true },
  mariadb: { title: 'the clients on MariaDB', group: 'database', isDefault: true },
  mysql: { title: 'the clients on MySQL', group: 'database', needs: ['mysql'] },

  kafka: { title: 'Kafka', needs: ['kafka'], tag: 'kafka' },
  'rabbitmq-4': { title: 'RabbitMQ 4', needs: ['rabbitmq-4'] },
};
