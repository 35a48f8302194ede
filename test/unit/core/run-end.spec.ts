import { decideRunEnd, type RunEnd, type RunFacts } from '../../../lib/core/recipes/jobs/runs/run-end.js';

const NO_FACTS: RunFacts = {
  hasThrown: false,
  isTickCommitted: false,
  isRevoked: false,
  isLost: false,
  isStopped: false,
  mayHaveStoppedEarly: false,
};

/** The facts that are true, and the end of a scheduled run, of a forced run and of `once()`. */
const CASES: [(keyof RunFacts)[], RunEnd, RunEnd, RunEnd][] = [
  [[], 'done', 'done', 'done'],
  [['isLost'], 'done', 'done', 'done'],
  [['isStopped'], 'done', 'done', 'done'],
  [['isStopped', 'mayHaveStoppedEarly'], 'interrupted', 'interrupted', 'unfinished'],
  [['isStopped', 'mayHaveStoppedEarly', 'isLost'], 'interrupted', 'interrupted', 'unfinished'],
  [['hasThrown'], 'failed', 'failed', 'unfinished'],
  [['hasThrown', 'isStopped'], 'interrupted', 'interrupted', 'unfinished'],
  [['hasThrown', 'isLost'], 'unfinished', 'interrupted', 'unfinished'],
  [['hasThrown', 'isLost', 'isStopped'], 'unfinished', 'interrupted', 'unfinished'],
  [['hasThrown', 'isLost', 'isRevoked'], 'failed', 'failed', 'unfinished'],
  [['hasThrown', 'isLost', 'isRevoked', 'isStopped'], 'failed', 'failed', 'unfinished'],
  [['hasThrown', 'isTickCommitted'], 'failed', 'done', 'unfinished'],
  [['hasThrown', 'isTickCommitted', 'isLost'], 'unfinished', 'interrupted', 'unfinished'],
  [['hasThrown', 'isTickCommitted', 'isStopped'], 'interrupted', 'interrupted', 'unfinished'],
];

test.each(CASES)('with %j, a scheduled run is %s, a forced run is %s, and once() is %s', (names, ...expected) => {
  const facts = { ...NO_FACTS, ...Object.fromEntries(names.map((name) => [name, true])) };
  const kinds = ['scheduled', 'forced', 'once'] as const;
  expect(kinds.map((kind) => decideRunEnd(kind, facts))).toEqual(expected);
});
