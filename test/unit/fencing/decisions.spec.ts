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
  [{}, 'report bypass'],
  [{ belongedInside: false }, 'report bypass'],
  [{ isBatch: true, state: 'ending' }, 'report bypass'],
  [{ isBatch: true, state: 'committed' }, 'allow'],
  [{ isBatch: true, state: 'rolled back', failure: 'old', belongedInside: false }, 'report write after rollback'],
  [{ isBatch: true, state: 'rolled back', failure: 'old', isWrite: false }, 'allow'],
  [{ sender: 'reentrant handler' }, 'report bypass'],
  [{ sender: 'part', state: 'draining' }, 'report bypass'],
  [{ sender: 'handler' }, 'allow'],
  [{ sender: 'handler', state: 'rolled back', failure: 'recent' }, 'allow'],
  [{ state: 'committed' }, 'allow'],
  [{ state: 'draining' }, 'warn if it rolls back'],
  [{ state: 'ending' }, 'warn if it rolls back'],
  [{ state: 'ending', failure: 'recent' }, 'report write after rollback'],
  [{ state: 'rolled back', failure: 'recent' }, 'report write after rollback'],
  [{ state: 'rolled back', failure: 'old' }, 'warn now'],
  [{ state: 'rolled back', failure: 'recent', belongedInside: false }, 'allow'],
  [{ isWrite: false }, 'allow'],
  [{ isWrite: false, sender: 'handler' }, 'report stale read'],
  [{ isWrite: false, sender: 'reentrant handler', state: 'ending' }, 'report stale read'],
  [{ isWrite: false, sender: 'handler', hasWritten: false }, 'allow'],
  [{ isWrite: false, sender: 'handler', state: 'committed' }, 'allow'],
  [{ isWrite: false, sender: 'handler', state: 'rolled back' }, 'allow'],
])('a query on another connection with %j: %s', (facts, expected) => {
  expect(decideQuery({ ...QUERY, ...facts })).toBe(expected);
});
