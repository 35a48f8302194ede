import { PROGRAMS } from './debian-programs.mjs';
import { createCassandraDefinition } from './cassandra-definition.js';
import { MARIADB } from './mariadb-definition.js';
import { POSTGRES } from './postgres-definition.js';
import type { ServerDefinition } from './server-definition.js';
import { createZookeeperDefinition } from './zookeeper-definition.js';

export type ServerName = keyof typeof SERVER_DEFINITIONS;

export const SERVER_DEFINITIONS = {
  redis: {
    variable: 'LOCKED_REDIS_URL',
    ...PROGRAMS.redis,
    containerPort: 6379,
    ready: /Ready to accept connections/,
    arguments: (port, folder) => [
      ...['--port', String(port), '--bind', '127.0.0.1', '--dir', folder],
      ...['--save', '', '--appendonly', 'no', '--maxmemory-policy', 'noeviction'],
    ],
    url: (port) => `redis://127.0.0.1:${port}`,
  },
  postgres: POSTGRES,
  mariadb: MARIADB,
  zookeeper: createZookeeperDefinition(),
  cassandra: createCassandraDefinition(),
} satisfies Record<string, ServerDefinition>;
