import { decideCommit, replacesOpenCheck } from '../../../lib/fencing/transaction/commit/commit-decision.js';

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

describe('the last statement, with an idle timeout of 1 s,', () => {
  const write = {
    seesReplies: true,
    hasOnlyLoneQueries: true,
    unconfirmedCount: 0,
    returnedWithReply: true,
    replyAgeMs: 0,
    endsWithWrite: true,
  };

  it.each([
    [{}, true, true],
    [{ replyAgeMs: 499 }, true, true],
    [{ endsWithWrite: false }, true, false],
    [{ replyAgeMs: 500 }, false, false],
    [{ returnedWithReply: false }, false, false],
    [{ unconfirmedCount: 1 }, false, false],
    [{ hasOnlyLoneQueries: false }, false, false],
    [{ seesReplies: false }, false, false],
  ])('and %j replaces the open check on PostgreSQL: %s, on MySQL: %s', (change, onPostgres, onMysql) => {
    const evidence = { ...write, ...change };
    expect([replacesOpenCheck(evidence, 'postgres', 1_000), replacesOpenCheck(evidence, 'mysql', 1_000)]).toEqual([
      onPostgres,
      onMysql,
    ]);
  });
});
