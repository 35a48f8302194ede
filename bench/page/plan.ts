/** How one benchmark of docs/reference/performance.md is measured. */
export interface PlanEntry {
  readonly name: string;
  /** The value of `--only`. */
  readonly only: string;
  /** The number of separate runs. Other benchmarks run between them. */
  readonly runs: number;
  /** The number of rounds in each run. */
  readonly rounds: number;
  /** How long each case is measured per round. */
  readonly seconds: number;
  /** The npm packages whose versions are recorded. */
  readonly packages: readonly string[];
}

const LOCKED = 'nestjs-locked';

function entry(name: string, only: string, ...packages: string[]): PlanEntry {
  return { name, only, runs: 1, rounds: 3, seconds: 1, packages };
}

/** A sale of one hot product. The control without a lock is left out. */
function sale(name: string): PlanEntry {
  return { ...entry(name, `UPDATE,SET NX,${LOCKED}`), seconds: 1.25 };
}

/** The wait for a busy key. Its 99th percentile needs long rounds. */
function load(name: string, ...packages: string[]): PlanEntry {
  return { ...entry(name, '', ...packages), seconds: 20 };
}

/** The two short Redis benchmarks have three runs. */
export const PLAN: readonly PlanEntry[] = [
  // Sequential latency varies most between rounds, so its range needs more of them.
  { ...entry('redis-new-keys', '', 'ioredis', '@verrou/core'), runs: 3, rounds: 5 },
  { ...entry('redis-contended', LOCKED), runs: 3, rounds: 2 },
  { ...entry('redis-module-cost', '', '@nestjs/core'), rounds: 7 },
  { ...entry('redis-locked-route', ''), rounds: 7 },
  { ...entry('fence-round-trips', '', 'pg', 'mysql2', 'typeorm'), rounds: 1 },
  sale('postgres-sale'),
  sale('mariadb-sale'),
  // A round sends a fixed number of buyers in each case, and takes up to three minutes.
  { ...entry('postgres-crowd', ''), rounds: 1 },
  { ...entry('mariadb-crowd', ''), rounds: 1 },
  { ...entry('postgres-new-products', ''), seconds: 2 },
  { ...entry('mariadb-new-products', ''), seconds: 2 },
  { ...entry('postgres-cpu', '', '@nestjs/core'), rounds: 5, seconds: 2 },
  { ...entry('mariadb-cpu', ''), rounds: 5, seconds: 2 },
  entry('postgres-new-keys', ''),
  entry('mariadb-new-keys', ''),
  entry('sqlite-uncontended', '', 'better-sqlite3'),
  entry('mongodb-uncontended', '', 'mongodb'),
  load('redis-load-120', 'redis-semaphore'),
  load('postgres-load-120'),
  load('mariadb-load-120'),
  load('mongodb-load-60'),
  entry('redisson', ''),
  entry('curator', '', 'node-zookeeper-client'),
];

/** Orders the runs so that the first is at the start, the second in the middle and the third at the end. */
export function scheduleRuns(entries: readonly PlanEntry[]): { entry: PlanEntry; run: number }[] {
  const listRuns = (run: number, from: readonly PlanEntry[]): { entry: PlanEntry; run: number }[] =>
    from.filter(({ runs }) => runs >= run).map((each) => ({ entry: each, run }));
  const middle = PLAN.findIndex(({ name }) => name.includes('-load-'));
  const [early, late] = [PLAN.slice(0, middle), PLAN.slice(middle)];
  return [...listRuns(1, early), ...listRuns(2, PLAN), ...listRuns(1, late), ...listRuns(3, PLAN)].filter((each) =>
    entries.includes(each.entry),
  );
}
