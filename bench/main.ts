import { availableParallelism, cpus } from 'node:os';
import { Command, InvalidArgumentError } from 'commander';
import { cassandraBenchmarks } from './cassandra/cassandra.bench.js';
import { decorator } from './decorator.bench.js';
import { localHandover } from './handover.bench.js';
import { manyHeld } from './held.bench.js';
import { keysOnEachBackend } from './keys.bench.js';
import { listOnEachBackend } from './list.bench.js';
import { mongodbBenchmarks } from './mongodb/mongodb.bench.js';
import { permitsUnderFaults } from './permits.bench.js';
import { readersBenchmarks } from './readers.bench.js';
import { redisContended, redisOneProcess } from './redis/contended/throughput.bench.js';
import { redisWithLatency } from './redis/uncontended/latency.bench.js';
import { redisHandoff } from './redis/contended/handoff.bench.js';
import { redisDrift, redisMemory } from './redis/soak/soak.bench.js';
import { redisDistinct, redisUncontended } from './redis/uncontended/pairs.bench.js';
import { redisNewKeys } from './redis/uncontended/new-keys.bench.js';
import type { Build } from './redis/uncontended/new-keys.work.js';
import { copyOtherBuild } from './support/other-build.js';
import { redisPermits } from './redis/contended/permits.bench.js';
import { redisSale } from './redis/contended/sale.bench.js';
import { redisUnequal } from './redis/contended/unequal.bench.js';
import { redisWaiters } from './redis/contended/waiters.bench.js';
import { sqlContended } from './sql/contended/throughput.bench.js';
import { sqlFence } from './sql/uncontended/fence.bench.js';
import { sqlHandoff } from './sql/contended/handoff.bench.js';
import { sqlDistinct, sqlUncontended } from './sql/uncontended/pairs.bench.js';
import { flashSale } from './sale.bench.js';
import { sqliteContended, sqliteUncontended } from './sqlite.bench.js';
import { report } from './support/report.js';
import { zookeeperBenchmarks } from './zookeeper/zookeeper.bench.js';

const BENCHMARKS = {
  'hand-over': localHandover,
  decorator,
  held: manyHeld,
  keys: keysOnEachBackend,
  list: listOnEachBackend,
  'sqlite-uncontended': sqliteUncontended,
  'sqlite-contended': sqliteContended,
  'redis-new-keys': redisNewKeys(),
  'redis-uncontended': redisUncontended,
  'redis-distinct': redisDistinct,
  'redis-far': redisWithLatency,
  'redis-one-process': redisOneProcess,
  'redis-contended': redisContended,
  'redis-unequal': redisUnequal,
  'redis-hand-off': redisHandoff,
  'redis-sale': redisSale,
  'redis-waiters': redisWaiters,
  'redis-drift': redisDrift,
  'redis-memory': redisMemory,
  'postgres-uncontended': sqlUncontended('postgres'),
  'mariadb-uncontended': sqlUncontended('mariadb'),
  'postgres-new-keys': sqlUncontended('postgres', 'always a new key'),
  'mariadb-new-keys': sqlUncontended('mariadb', 'always a new key'),
  'postgres-distinct': sqlDistinct('postgres'),
  'mariadb-distinct': sqlDistinct('mariadb'),
  'postgres-contended': sqlContended('postgres'),
  'mariadb-contended': sqlContended('mariadb'),
  'postgres-hand-off': sqlHandoff('postgres'),
  'mariadb-hand-off': sqlHandoff('mariadb'),
  'postgres-fence': sqlFence('postgres'),
  'mariadb-fence': sqlFence('mariadb'),
  'redis-permits': redisPermits,
  permits: permitsUnderFaults,
  ...readersBenchmarks,
  ...zookeeperBenchmarks,
  ...mongodbBenchmarks,
  ...cassandraBenchmarks,
  sale: flashSale,
};

const TASKSET_HINT =
  'On Linux, `taskset -c 1 npm run bench` runs the clients on that core and Redis on the other cores.';

interface Options {
  readonly rounds: number;
  readonly seconds: number;
  readonly driftSeconds: number;
  readonly grants: number;
  readonly all: boolean;
  readonly only: string;
  readonly compareWith?: Build;
}

const program = new Command('npm run bench --')
  .description(
    `Compares nestjs-locked with baselines and other lock libraries.\nBenchmarks: ${Object.keys(BENCHMARKS).join(', ')}\n${TASKSET_HINT}`,
  )
  .argument('[names...]', 'the benchmarks to run (default: all)')
  .option('--rounds <n>', 'rounds per benchmark', parsePositiveInteger, 5)
  .option('--seconds <n>', 'how long each case is measured per round', parsePositiveInteger, 2)
  .option('--drift-seconds <n>', 'how long redis-drift runs per round', parsePositiveInteger, 30)
  .option('--grants <n>', 'the number of grants per round of redis-memory', parsePositiveInteger, 200_000)
  .option('--all', 'show each case at every retry interval, not only at its best', false)
  .option('--only <a,b>', 'run only the first case and the cases whose names contain one of these strings', '')
  .option('--compare-with <path>', 'add another build (a package or its dist) to redis-new-keys', copyOtherBuild)
  .parse();

const selected = program.args.length > 0 ? program.args : Object.keys(BENCHMARKS);
const unknown = selected.filter((name) => !Object.hasOwn(BENCHMARKS, name));
if (unknown.length > 0)
  program.error(`Unknown benchmark: ${unknown.join(', ')}. See --help for the list.`, { exitCode: 2 });

const { rounds, all, only, seconds, driftSeconds, grants, compareWith } = program.opts<Options>();
const scale = { ms: seconds * 1000, driftMs: driftSeconds * 1000, grants };
const processors = `${availableParallelism()} of ${cpus().length} processors`;
console.log(`Node ${process.version}, ${process.platform} ${process.arch}, ${processors}`);
for (const [name, bench] of Object.entries({ ...BENCHMARKS, 'redis-new-keys': redisNewKeys(compareWith) })) {
  if (selected.includes(name)) await report(bench, { rounds, all, only, scale });
}

function parsePositiveInteger(text: string): number {
  if (!/^[1-9]\d{0,6}$/.test(text)) throw new InvalidArgumentError('Expected an integer from 1 to 9999999.');
  return Number(text);
}
