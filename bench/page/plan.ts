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
  /** The value of `--compare-with`. */
  readonly otherBuild?: string;
  /** The npm packages whose versions are recorded. */
  readonly packages: readonly string[];
}

const LOCKED = 'nestjs-locked';

function entry(name: string, only: string, ...packages: string[]): PlanEntry {
  return { name, only, runs: 1, rounds: 3, seconds: 1, packages };
}

const VERSION_1_0_0 = 'test/package/released/nestjs-locked-8c7f4f6.tgz';

/** A row of the table of waits. The 99th percentile needs long rounds. */
function loadRow(name: string, ...packages: string[]): PlanEntry {
  return { ...entry(name, '', ...packages), seconds: 20, otherBuild: VERSION_1_0_0 };
}

/** A point that only the chart of waits shows. */
function loadPoint(name: string): PlanEntry {
  return { ...loadRow(name), only: LOCKED, rounds: 1 };
}

/** For the short benchmarks that README.md quotes. */
const THREE_RUNS = { runs: 3, rounds: 2, otherBuild: VERSION_1_0_0 };

export const PLAN: readonly PlanEntry[] = [
  // Sequential latency varies most between rounds, so its range needs more of them.
  { ...entry('redis-new-keys', '', 'ioredis', '@verrou/core'), ...THREE_RUNS, rounds: 5 },
  { ...entry('redis-contended', LOCKED, 'ioredis'), ...THREE_RUNS },
  entry('decorator', '', '@nestjs/core'),
  entry('redisson-uncontended', ''),
  entry('redisson-distinct', ''),
  entry('redisson-contended', `Redisson,${LOCKED}`),
  entry('zookeeper-uncontended', LOCKED, 'node-zookeeper-client'),
  entry('zookeeper-distinct', LOCKED),
  entry('zookeeper-contended', LOCKED),
  entry('postgres-new-keys', `bare,${LOCKED}`, 'pg', 'typeorm'),
  entry('postgres-contended', LOCKED),
  entry('mariadb-new-keys', LOCKED, 'mysql2', 'typeorm'),
  entry('mariadb-contended', LOCKED),
  { ...entry('fence-round-trips', '', 'pg', 'mysql2', 'typeorm'), rounds: 1 },
  { ...entry('postgres-sale', `advisory,SET NX,${LOCKED}`, 'ioredis'), seconds: 2 },
  { ...entry('mariadb-sale', `GET_LOCK,SET NX,${LOCKED}`), seconds: 2 },
  entry('sqlite-uncontended', '', 'better-sqlite3'),
  entry('sqlite-contended', ''),
  entry('mongodb-uncontended', '', 'mongodb'),
  entry('mongodb-hand-over', ''),
  entry('cassandra-new-keys', '', 'cassandra-driver'),
  entry('cassandra-hand-over', ''),
  ...['redis', 'postgres', 'mariadb'].flatMap((each) => [loadPoint(`${each}-load-30`), loadPoint(`${each}-load-60`)]),
  loadRow('redis-load-120', 'redis-semaphore'),
  loadRow('postgres-load-120'),
  loadRow('mariadb-load-120'),
  ...[30, 60, 120].map((rate) => loadRow(`mongodb-load-${String(rate)}`)),
];

/** Returns the command that repeats a measurement without saving it. */
export function getCommand(name: string): string {
  const { only, seconds } = PLAN.find((each) => each.name === name) ?? entry(name, '');
  return `npm run bench -- ${name} --seconds ${String(seconds)}${only ? ` --only ${only}` : ''}`;
}

/** Orders the runs so that the first is at the start, the second in the middle and the third at the end. */
export function scheduleRuns(entries: readonly PlanEntry[]): { entry: PlanEntry; run: number }[] {
  const listRuns = (run: number, from: readonly PlanEntry[]): { entry: PlanEntry; run: number }[] =>
    from.filter(({ runs }) => runs >= run).map((each) => ({ entry: each, run }));
  const middle = PLAN.findIndex(({ name }) => name.startsWith('postgres'));
  const [early, late] = [PLAN.slice(0, middle), PLAN.slice(middle)];
  return [...listRuns(1, early), ...listRuns(2, PLAN), ...listRuns(1, late), ...listRuns(3, PLAN)].filter((each) =>
    entries.includes(each.entry),
  );
}
