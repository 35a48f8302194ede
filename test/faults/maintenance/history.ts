/** One call of an instance. Times are in ms, on the monotonic clock that all processes of a machine share. */
export interface Call {
  /**
   * An order locks a new key, the report is one long hold, a sale is fenced, a task is a `once()`, and a query takes no
   * lock.
   */
  readonly kind: 'order' | 'report' | 'sale' | 'task' | 'query';
  readonly key: string;
  readonly instance: number;
  readonly calledAt: number;
  readonly settledAt: number;
  /** Missing if the callback did not run. Except in a sale, the callback ends when its lease is reported as lost. */
  readonly hold?: Hold;
  readonly error?: { readonly code: string; readonly message: string };
  readonly saleId?: string;
}

export interface Hold {
  readonly token: string;
  readonly startedAt: number;
  readonly endedAt: number;
}

/** What the database has stored. */
export interface StoredSales {
  readonly sold: number;
  readonly saleIds: readonly string[];
}

/** The keys or sales that break each guarantee. */
export interface Violations {
  readonly twoHolders: readonly string[];
  readonly tokensOutOfOrder: readonly string[];
  readonly lostLeases: readonly string[];
  readonly repeatedTasks: readonly string[];
  readonly wrongSales: readonly string[];
}

export const NO_VIOLATIONS: Violations = {
  twoHolders: [],
  tokensOutOfOrder: [],
  lostLeases: [],
  repeatedTasks: [],
  wrongSales: [],
};

export function findViolations(calls: readonly Call[], stored: StoredSales): Violations {
  const tasks = calls.filter(({ kind }) => kind === 'task');
  return {
    twoHolders: findKeys(calls, (earlier, later) => later.startedAt < earlier.endedAt),
    tokensOutOfOrder: findKeys(calls, (earlier, later) => BigInt(later.token) <= BigInt(earlier.token)),
    lostLeases: calls.filter(({ error }) => error?.code === 'LOCK_LOST').map(({ key }) => key),
    repeatedTasks: findKeys(tasks, () => true),
    wrongSales: findWrongSales(calls, stored),
  };
}

/** Returns the keys that have two consecutive holds for which `isViolation` is true. */
function findKeys(calls: readonly Call[], isViolation: (earlier: Hold, later: Hold) => boolean): string[] {
  const holds = calls.flatMap(({ key, hold }) => (hold ? [{ key, ...hold }] : []));
  const latestHolds = new Map<string, Hold>();
  const keys = new Set<string>();
  for (const hold of holds.sort((a, b) => a.startedAt - b.startedAt)) {
    const earlier = latestHolds.get(hold.key);
    if (earlier && isViolation(earlier, hold)) keys.add(hold.key);
    latestHolds.set(hold.key, hold);
  }
  return [...keys];
}

/** A failed sale may be stored or not, because the reply to its COMMIT may have been lost. */
function findWrongSales(calls: readonly Call[], { sold, saleIds }: StoredSales): string[] {
  const storedIds = new Set(saleIds);
  const confirmedIds = calls.flatMap(({ saleId, error }) => (saleId && !error ? [saleId] : []));
  const problems = confirmedIds.filter((id) => !storedIds.has(id)).map((id) => `sale ${id} is missing`);
  if (sold !== saleIds.length) problems.push(`the counter is ${sold} after ${saleIds.length} sales`);
  return problems;
}
