import { cassandraBenchmarks } from './cassandra/cassandra.bench.js';
import { decorator } from './decorator.bench.js';
import { localHandover } from './handover.bench.js';
import { manyHeld } from './held.bench.js';
import { keysOnEachBackend } from './keys.bench.js';
import { listOnEachBackend } from './list.bench.js';
import { loadBenchmarks } from './load/load.bench.js';
import { mongodbBenchmarks } from './mongodb/mongodb.bench.js';
import { permitsUnderFaults } from './permits.bench.js';
import { readersBenchmarks } from './readers.bench.js';
import { redisContended, redisOneProcess } from './redis/contended/throughput.bench.js';
import { redisWithLatency } from './redis/uncontended/latency.bench.js';
import { redisHandoff } from './redis/contended/handoff.bench.js';
import { redisDrift, redisMemory } from './redis/soak/soak.bench.js';
import { redisDistinct, redisUncontended } from './redis/uncontended/pairs.bench.js';
import { redisNewKeys } from './redis/uncontended/new-keys.bench.js';
import { redisPermits } from './redis/contended/permits.bench.js';
import { redisSale } from './redis/contended/sale.bench.js';
import { redisUnequal } from './redis/contended/unequal.bench.js';
import { redisWaiters } from './redis/contended/waiters.bench.js';
import { sqlContended } from './sql/contended/throughput.bench.js';
import { sqlCpu } from './sql/cpu/cpu.bench.js';
import { joinedCpu } from './sql/cpu/joined.bench.js';
import { sqlFence } from './sql/uncontended/fence.bench.js';
import { fenceRoundTrips } from './sql/fenced/added-trips.bench.js';
import { sqlSale } from './sql/fenced/sale.bench.js';
import { sqlHandoff } from './sql/contended/handoff.bench.js';
import { sqlDistinct, sqlUncontended } from './sql/uncontended/pairs.bench.js';
import { flashSale } from './sale.bench.js';
import { sqliteContended, sqliteUncontended } from './sqlite.bench.js';
import type { Benchmark } from './support/benchmark.js';
import { peerBenchmarks } from './peers/peers.bench.js';

/** All benchmarks, by the name that `npm run bench` accepts. */
export const BENCHMARKS: Readonly<Record<string, Benchmark>> = {
  'hand-over': localHandover,
  decorator,
  held: manyHeld,
  keys: keysOnEachBackend,
  list: listOnEachBackend,
  'sqlite-uncontended': sqliteUncontended,
  'sqlite-contended': sqliteContended,
  'redis-new-keys': redisNewKeys,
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
  'fence-round-trips': fenceRoundTrips,
  'postgres-sale': sqlSale('postgres'),
  'mariadb-sale': sqlSale('mariadb'),
  'postgres-cpu': sqlCpu('postgres'),
  'mariadb-cpu': sqlCpu('mariadb'),
  'postgres-joined': joinedCpu,
  'redis-permits': redisPermits,
  permits: permitsUnderFaults,
  ...loadBenchmarks(),
  ...readersBenchmarks,
  ...peerBenchmarks,
  ...mongodbBenchmarks,
  ...cassandraBenchmarks,
  sale: flashSale,
};
