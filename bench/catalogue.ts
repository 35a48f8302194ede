import { crowd } from './crowd/crowd.bench.js';
import { growth } from './growth/growth.bench.js';
import { loadBenchmarks } from './load/load.bench.js';
import { lockedRoute } from './locked-route/locked-route.bench.js';
import { redisMigration } from './migration/migration.bench.js';
import { imports } from './module-cost/imports.bench.js';
import { moduleCost } from './module-cost/module-cost.bench.js';
import { mongodbUncontended } from './mongodb/mongodb.bench.js';
import { curator, redisson } from './peers/peers.bench.js';
import { recursion } from './recursion/recursion.bench.js';
import { redisContended } from './redis/contended.bench.js';
import { redisCallers, redisFirstLocks, redisNewKeys, redisNewKeysRemote } from './redis/free-keys.bench.js';
import { rushBenchmarks } from './rush/rush.bench.js';
import { sqlCpu } from './sql/cpu/cpu.bench.js';
import { fenceRoundTrips } from './sql/fenced/added-trips.bench.js';
import { sqlNewProducts } from './sql/fenced/new-products.bench.js';
import { sqlNewKeys } from './sql/new-keys.bench.js';
import { sqlSale } from './sql/sale/sale.bench.js';
import { sqliteUncontended } from './sqlite.bench.js';
import type { Benchmark } from './support/benchmark.js';

/** All benchmarks, by the name that `npm run bench` accepts. */
export const BENCHMARKS: Readonly<Record<string, Benchmark>> = {
  'redis-new-keys': redisNewKeys,
  'redis-new-keys-1ms': redisNewKeysRemote,
  'redis-first-locks': redisFirstLocks,
  'redis-callers-64': redisCallers,
  'redis-contended': redisContended(),
  imports,
  'redis-module-cost': moduleCost,
  'redis-locked-route': lockedRoute,
  'redis-migration-burst': redisMigration({ callers: 40, periodMs: 2_000, workMs: 100 }),
  'redis-migration-steady': redisMigration({ callers: 240, periodMs: 15_000, workMs: 50 }),
  'fence-round-trips': fenceRoundTrips,
  'postgres-sale': sqlSale('postgres'),
  'mariadb-sale': sqlSale('mariadb'),
  'postgres-new-products': sqlNewProducts('postgres'),
  'mariadb-new-products': sqlNewProducts('mariadb'),
  'postgres-cpu': sqlCpu('postgres'),
  'mariadb-cpu': sqlCpu('mariadb'),
  'postgres-recursion': recursion(),
  'postgres-new-keys': sqlNewKeys('postgres'),
  'mariadb-new-keys': sqlNewKeys('mariadb'),
  'sqlite-uncontended': sqliteUncontended,
  'mongodb-uncontended': mongodbUncontended,
  ...loadBenchmarks(),
  ...rushBenchmarks(),
  'postgres-crowd': crowd('postgres'),
  'mariadb-crowd': crowd('mariadb'),
  growth: growth(),
  redisson,
  curator,
};
