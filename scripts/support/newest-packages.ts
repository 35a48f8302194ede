import type { Manifest } from './manifest.ts';
import type { Replacement } from './test-with-packages.ts';

/** The NestJS packages with their transports, the drivers and the ORMs. Compilers and test tools keep their versions. */
const UPGRADED = [
  /^@nestjs\/(?!cli$)/,
  /^@(nestjs-cls|mikro-orm|prisma|sequelize|electric-sql|grpc|nats-io)\//,
  /^(nestjs-cls|rxjs|reflect-metadata|bullmq|cron|kafkajs|amqplib|amqp-connection-manager|mqtt)$/,
  /^(ioredis|redis)$/,
  /^(pg|postgres|mysql2|mariadb|better-sqlite3|libsql|mongodb|cassandra-driver|node-zookeeper-client)$/,
  /^(typeorm|typeorm-transactional|prisma|drizzle-orm|kysely|kysely-postgres-js|knex|sequelize|mongoose)$/,
];

/** These stay in their major version, because another folder or an alias has the newest one. */
const PREVIOUS_MAJORS: Record<string, RegExp> = {
  'tools/clients': /^postgres$/,
};

/** Each of these gets the version that the other package depends on, or else the version of that package. */
const FOLLOWS: Record<string, string> = {
  prisma: '@prisma/client',
  '@mikro-orm/core': '@mikro-orm/postgresql',
  cron: '@nestjs/schedule',
};

export const UPGRADED_FOLDERS = ['.', 'tools/clients', 'tools/prisma', 'tools/prisma-8'];

/** The specs that depend on the internals of these packages. */
export const DEPENDENT_SPECS = [
  'test/(unit|integration)/nest/',
  'test/integration/fencing/',
  'test/integration/backends/',
  'test/faults/fencing/',
  'test/faults/messages/',
];

/** Returns the packages to upgrade in a folder, each with its argument for `npm install` and any package it follows. */
export function listUpgrades(folder: string, manifest: Manifest): Replacement[] {
  return Object.entries({ ...manifest.dependencies, ...manifest.devDependencies })
    .filter(([name]) => UPGRADED.some((pattern) => pattern.test(name)))
    .map(([name, range]) => {
      const alias = /^npm:.+@/.exec(range)?.[0] ?? '';
      const version = PREVIOUS_MAJORS[folder]?.test(name) ? /\d+/.exec(range)?.[0] : 'latest';
      return { name, argument: `${name}@${alias}${version}`, follows: FOLLOWS[name] };
    });
}
