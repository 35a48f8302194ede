import { decideCommit } from '../../../lib/fencing/transaction/commit-decision.js';

describe('the commit decision', () => {
  it.each([
    [undefined, true, true, 'committed'],
    [undefined, true, false, 'ask the server'],
    [undefined, false, true, 'ask the server'],
    [undefined, false, false, 'ask the server'],
    [true, true, true, 'committed'],
    [true, true, false, 'committed'],
    [true, false, false, 'committed'],
    [false, true, true, 'rolled back'],
    [false, true, false, 'rolled back'],
    [false, false, false, 'rolled back'],
  ])(
    'for hasCommitted %s, seesStatements %s and endsWithCheck %s is "%s"',
    (hasCommitted, seesStatements, endsWithCheck, decision) => {
      expect(decideCommit({ hasCommitted, seesStatements, endsWithCheck })).toBe(decision);
    },
  );
});
