import { createFinding } from '../doctor/finding.js';
import { CliError } from '../errors.js';
import type { Engine } from './engine.js';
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

const mongodbEngine: Engine = {
  flags: ['collection'],
  checkSettings: () =>
    Promise.resolve([createFinding('durability', 'ok', 'Locks always use a journaled majority write concern.')]),
};

const memoryEngine: Engine = {
  flags: [],
  verify({ url }, access) {
    const problem =
      'The memory backend is private to each process, so this command sees and excludes no other process.';
    if (access === 'lock' && !/singleProcess=true/i.test(url))
      throw new CliError(`${problem} Use a shared backend, or accept this with memory:?singleProcess=true.`);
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
    memory: memoryEngine,
  }),
);

export function findEngine(scheme: string): Engine {
  return ENGINES.get(scheme.replace(/\+.*/, '')) ?? {};
}

export function listEnginesWithDdl(): string[] {
  return [...ENGINES].filter(([, engine]) => 'createDdl' in engine).map(([name]) => name);
}
