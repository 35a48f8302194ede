import {
  type CallDecision,
  type CallFacts,
  decideCall,
  getOuterPhase,
  type OuterPhase,
  type OuterTransaction,
} from '../../../lib/nest/invocation/call-decision.js';

const OUTER: OuterTransaction = {
  acceptsParts: true,
  failure: 'none',
  parts: { hasJoinedMethod: false },
  isSettled: false,
};

it.each<[Partial<OuterTransaction>, OuterPhase]>([
  [{}, 'running'],
  [{ failure: 'recent' }, 'failing'],
  [{ acceptsParts: false }, 'closed'],
  [{ acceptsParts: false, parts: { hasJoinedMethod: true } }, 'closed'],
  [{ acceptsParts: false, failure: 'recent' }, 'closed'],
  [{ acceptsParts: false, failure: 'recent', parts: { hasJoinedMethod: true } }, 'undoing joined methods'],
  [{ acceptsParts: false, failure: 'recent', parts: { hasJoinedMethod: true }, isSettled: true }, 'closed'],
])('an outer transaction with %j is %s', (outer, expected) => {
  expect(getOuterPhase({ ...OUTER, ...outer })).toBe(expected);
});

const CALL: CallFacts = { fit: 'joinable', phase: 'running', outlived: 'no' };

it.each<[Partial<CallFacts>, CallDecision]>([
  [{}, 'join'],
  [{ phase: 'failing' }, 'join'],
  [{ outlived: 'during the call' }, 'join'],
  [{ fit: 'other client' }, 'begin'],
  [{ phase: 'closed' }, 'begin'],
  [{ phase: 'undoing joined methods' }, 'join'],
  [{ fit: 'obstacle' }, 'refuse'],
  [{ fit: 'obstacle', phase: 'closed' }, 'begin'],
  [{ fit: 'obstacle', phase: 'undoing joined methods' }, 'begin'],
  [{ fit: 'obstacle', outlived: 'during the call' }, 'begin later'],
  [{ fit: 'obstacle', outlived: 'during the call', phase: 'failing' }, 'refuse'],
  [{ outlived: 'before the call' }, 'begin later'],
  [{ outlived: 'before the call', fit: 'obstacle', phase: 'failing' }, 'begin later'],
  [{ outlived: 'before the call', fit: 'other client' }, 'begin later'],
])('a nested call with %j: %s', (facts, expected) => {
  expect(decideCall({ ...CALL, ...facts })).toBe(expected);
});
