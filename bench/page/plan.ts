/*
 * The rounds and warm-ups behind docs/reference/performance.md.
 *
 * A round measures a busy key behind a load balancer for 10 s, each crowd on the hot product for 1.5 s, and the rest for
 * 1 or 2 s. A comparison of cost divides that time into turns, as `support/contest.ts` explains.
 *
 * A compiler optimises code after a number of calls, so a warm-up of a fixed time would leave a slower lock colder. These
 * benchmarks therefore count calls:
 * - The loops on one key (`redis-contended`, `redisson` and `curator`) warm up until the average process has had 3,000
 *   locks on a busy key. Before that, `redisson` and `curator` warm up on free keys: Java for 30 s, and Node for 6 s.
 * - An HTTP application first serves 10,000 requests.
 *
 * The sample shop warms up with 1,000 buyers. The other warm-ups are limited by time. One uncontended lock gets 20,000
 * calls or 5 s, and the sale without contention 2,000 sales per process or 3 s, whichever ends first. The hot product and
 * the 64 callers get up to 2 s, and a busy key behind a load balancer gets 1 s.
 *
 * In each round of `redisson` and `curator`, every lock also holds the busy key for 1 ms per grant, to check that no two
 * holds overlap.
 */

/** How one benchmark of docs/reference/performance.md is measured. */
export interface PlanEntry {
  readonly name: string;
  /** The cases that the page does not need. */
  readonly without: readonly string[];
  readonly rounds: number;
  /** How long each case is measured per round. */
  readonly seconds: number;
  /** The npm packages whose versions are recorded. */
  readonly packages: readonly string[];
}

function entry(name: string, settings: Partial<PlanEntry> = {}): PlanEntry {
  return { name, without: [], rounds: 3, seconds: 1, packages: [], ...settings };
}

/** The benchmarks whose effects are small, or whose rounds vary most, have more than three rounds. */
export const PLAN: readonly PlanEntry[] = [
  entry('redis-new-keys', { rounds: 5, packages: ['ioredis', '@verrou/core'] }),
  entry('redis-new-keys-1ms', { rounds: 5, packages: ['ioredis', '@verrou/core'] }),
  entry('redis-callers-64', { rounds: 5, without: ['Verrou'], packages: ['ioredis'] }),
  entry('redis-contended', { rounds: 5, without: ['no lock'], packages: ['ioredis'] }),
  entry('imports', { rounds: 5, seconds: 2, packages: ['@nestjs/core'] }),
  entry('redis-module-cost', { rounds: 5, packages: ['@nestjs/core'] }),
  entry('redis-locked-route', { rounds: 5, seconds: 2 }),
  entry('fence-round-trips', { rounds: 1, packages: ['pg', 'mysql2', 'typeorm'] }),
  entry('postgres-sale', { rounds: 5, seconds: 1.5, without: ['no lock'] }),
  // A round sends a fixed number of buyers in each case, and takes up to three minutes.
  entry('postgres-crowd', { rounds: 1 }),
  // These two locks are faster on the driver than on TypeORM.
  entry('postgres-new-products', { seconds: 2, without: ['pg_advisory_xact_lock, TypeORM', 'SET NX, TypeORM'] }),
  entry('postgres-cpu', { rounds: 7, seconds: 2 }),
  entry('postgres-new-keys'),
  entry('mariadb-new-keys'),
  entry('sqlite-uncontended', { packages: ['better-sqlite3'] }),
  entry('mongodb-uncontended', { packages: ['mongodb'] }),
  // A 99th percentile needs long rounds. `SET NX` polls like the two libraries, and has the same waits.
  entry('redis-load-120', { seconds: 10, without: ['raw SET NX PX'], packages: ['redis-semaphore'] }),
  entry('postgres-load-120', { seconds: 10 }),
  entry('mongodb-load-60', { seconds: 10 }),
  // These count the keys that one process can hold.
  entry('redis-exclusive-10000', { rounds: 1 }),
  entry('postgres-exclusive-10000', { rounds: 1 }),
  entry('postgres-shared-10000', { rounds: 1 }),
  // Each use repeats its own runs.
  entry('growth', { rounds: 1 }),
  entry('redisson'),
  entry('curator', { packages: ['node-zookeeper-client'] }),
];
