/* Finds the `Engine` for a URL: what the command line knows about that kind of server. The small ones are here. */

import { createFinding } from '../doctor/finding.js';
import { CliError } from '../errors.js';
import type { Engine } from './engine.js';
import { mongodbEngine } from './mongodb.engine.js';
import { redisEngine } from './redis.engine.js';
import { mysqlEngine, postgresEngine } from './sql.engines.js';
import { sqliteEngine } from './sqlite.engine.js';

const zookeeperEngine: Engine = {
  flags: ['root', 'recipe'],
  checkSettings() {
    const detail = 'ZooKeeper does not report its settings to clients.';
    const fix = 'Check that `forceSync` is not turned off on any server.';
    return Promise.resolve([createFinding('durability', 'unknown', detail, fix)]);
  },
};

const cassandraEngine: Engine = {
  flags: ['table'],
  checkSettings() {
    const detail = "The command does not read Cassandra's settings.";
    const fix = 'Set `commitlog_sync` to batch or group on all nodes, and keep their clocks synchronised.';
    return Promise.resolve([createFinding('durability', 'unknown', detail, fix)]);
  },
  async createDdl({ url, options }, includesFences) {
    if (includesFences) {
      throw new CliError('Cassandra has no fence table, because the token is stored in your own rows.');
    }

    const { parseCassandraUrl } = await import('../../backends/cassandra/cassandra.url.js');
    const { lockTableCql } = await import('../../backends/cassandra/cassandra.statements.js');
    const keyspace = url.includes('//') ? parseCassandraUrl(url).options['keyspace'] : undefined;
    if (typeof keyspace === 'string') return [lockTableCql(keyspace, options['table'])];
    throw new CliError(
      'The statement needs a keyspace. Leave out the engine, and pass --url cassandra://host/keyspace.',
    );
  },
};

const memoryEngine: Engine = {
  flags: [],
  verify({ url }, access) {
    const problem =
      'The memory backend is private to each process, so this command sees and excludes no other process.';

    if (access === 'lock' && !/singleProcess=true/i.test(url)) {
      throw new CliError(`${problem} Use a shared backend, or accept this with memory:?singleProcess=true.`);
    }

    process.emitWarning(problem);
  },
};

/** The engines by URL scheme, without a suffix such as `+cluster`. */
const ENGINES: ReadonlyMap<string, Engine> = new Map(
  Object.entries({
    redis: redisEngine,
    rediss: redisEngine,
    postgres: postgresEngine,
    postgresql: postgresEngine,
    mysql: mysqlEngine,
    mariadb: mysqlEngine,
    sqlite: sqliteEngine,
    zookeeper: zookeeperEngine,
    mongodb: mongodbEngine,
    cassandra: cassandraEngine,
    memory: memoryEngine,
  }),
);

export function findEngine(scheme: string): Engine {
  return ENGINES.get(scheme.replace(/\+.*/, '')) ?? {};
}

export function listEnginesWithDdl(): string[] {
  return [...ENGINES].filter(([, engine]) => 'createDdl' in engine).map(([name]) => name);
}
