import {
  decideQuery,
  type QueryDecision,
  type QueryFacts,
} from '../../../lib/fencing/transaction/scope/query-decision.js';

const QUERY: QueryFacts = {
  isWrite: true,
  sender: 'owner',
  state: 'open',
  hasWritten: true,
  failure: 'none',
  belongedInside: true,
};

it.each<[Partial<QueryFacts>, QueryDecision]>([
  [{}, 'bypass'],
  [{ belongedInside: false }, 'bypass'],
  [{ isBatch: true, state: 'ending' }, 'bypass'],
  [{ isBatch: true, state: 'committed' }, 'allow'],
  [{ isBatch: true, state: 'rolled back', failure: 'old', belongedInside: false }, 'after rollback'],
  [{ isBatch: true, state: 'rolled back', failure: 'old', isWrite: false }, 'allow'],
  [{ sender: 'joined handler' }, 'bypass'],
  [{ sender: 'part', state: 'draining' }, 'bypass'],
  [{ sender: 'handler' }, 'allow'],
  [{ sender: 'handler', state: 'rolled back', failure: 'recent' }, 'allow'],
  [{ state: 'committed' }, 'allow'],
  [{ state: 'draining' }, 'warn after a rollback'],
  [{ state: 'ending' }, 'warn after a rollback'],
  [{ state: 'ending', failure: 'recent' }, 'after rollback'],
  [{ state: 'rolled back', failure: 'recent' }, 'after rollback'],
  [{ state: 'rolled back', failure: 'old' }, 'warn'],
  [{ state: 'rolled back', failure: 'recent', belongedInside: false }, 'allow'],
  [{ isWrite: false }, 'allow'],
  [{ isWrite: false, sender: 'handler' }, 'stale read'],
  [{ isWrite: false, sender: 'joined handler', state: 'ending' }, 'stale read'],
  [{ isWrite: false, sender: 'handler', hasWritten: false }, 'allow'],
  [{ isWrite: false, sender: 'handler', state: 'committed' }, 'allow'],
  [{ isWrite: false, sender: 'handler', state: 'rolled back' }, 'allow'],
])('a query on another connection with %j: %s', (facts, expected) => {
  expect(decideQuery({ ...QUERY, ...facts })).toBe(expected);
});
