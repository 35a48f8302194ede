import * as fc from 'fast-check';
import { escape } from 'mysql2';
import { escapeLiteral } from 'pg';
import {
  commitsImplicitly,
  controlsTransaction,
  mayCommit,
  needsSession,
} from '../../../lib/fencing/transaction/statements/transaction-control.js';
import { propertyRuns } from '../../support/rounds.js';

describe('controlsTransaction()', () => {
  it.each([
    ['postgres', 'begin isolation level serializable'],
    ['postgres', ' \n/* a /* nested */ comment */ -- and another\n END;'],
    ['postgres', "UPDATE t SET path = 'C:\\'; commit"],
    ['postgres', 'SELECT 1 -- note\r; COMMIT'],
    ['postgres', 'ROLLBACK AND CHAIN'],
    ['postgres', "PREPARE TRANSACTION 'x'"],
    ['postgres', 'DO $$ BEGIN NULL; END $$; ABORT'],
    ['postgres', 'SELECT $1, a$b$; COMMIT'],
    ['mysql', '# note\nSTART   TRANSACTION READ WRITE'],
    ['mysql', 'SELECT 1--1; COMMIT'],
    ['mariadb', 'BEGIN NOT ATOMIC DELETE FROM t; COMMIT; END'],
    ['mysql', '/*!50000 COMMIT */'],
    ['mariadb', 'SET STATEMENT a=1 FOR COMMIT'],
    ['sqlite', 'END TRANSACTION'],
  ] as const)('on %s, recognises %j', (engine, sql) => {
    expect(controlsTransaction(sql, engine)).toBe(true);
  });

  it.each([
    ['postgres', 'ROLLBACK TO SAVEPOINT a; rollback work to b; RELEASE a'],
    ['postgres', 'SELECT commit, "; COMMIT" FROM commits -- ; COMMIT'],
    ['postgres', "SELECT E'it''s \\'; COMMIT'"],
    ['postgres', 'DO $body$ BEGIN PERFORM $$;$$; END; $body$'],
    ['postgres', 'CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT 1; END'],
    ['postgres', 'SELECT CASE WHEN a THEN 1 END'],
    ['mysql', "SELECT 'a\\'; COMMIT', `; COMMIT`"],
    ['mariadb', 'BEGIN NOT ATOMIC DECLARE a int; BEGIN SELECT 1; END; END'],
    ['mariadb', 'IF 1 THEN SELECT 1; BEGIN SELECT 2; END; END IF'],
    ['sqlite', 'CREATE TRIGGER t AFTER INSERT ON a BEGIN DELETE FROM b; END'],
  ] as const)('on %s, accepts %j', (engine, sql) => {
    expect(controlsTransaction(sql, engine)).toBe(false);
  });

  it("never takes a user's text for a statement, and finds the statement that follows it", async () => {
    const pieces = fc.constantFrom(
      "'",
      '"',
      '`',
      '\\',
      ';',
      'COMMIT',
      ' ',
      '\n',
      '--',
      '#',
      '/*',
      '*/',
      '$$',
      'E',
      'é',
    );
    const property = fc.property(fc.string({ unit: pieces, maxLength: 20 }), (text) => {
      const literals = [
        ['postgres', escapeLiteral(text)],
        ['mysql', escape(text)],
      ] as const;
      for (const [engine, literal] of literals) {
        expect(controlsTransaction(`SELECT ${literal}`, engine)).toBe(false);
        expect(controlsTransaction(`SELECT ${literal}; COMMIT`, engine)).toBe(true);
      }
    });
    await fc.assert(property, propertyRuns(10_000));
  });

  it.each(["'", '/*', '$a', ';', 'CREATE ', 'SET ', '/*!'])('reads 5 MB of %j', (piece) => {
    const sql = piece.repeat(5_000_000 / piece.length);
    expect([controlsTransaction(sql, 'postgres'), commitsImplicitly(`SELECT ${sql}`, 'mysql')]).toEqual([false, false]);
  });
});

it.each([
  ['truncate t', true],
  ['CREATE INDEX i ON t (a)', true],
  ['LOCK TABLES t WRITE', true],
  ['SET SESSION autocommit=1', true],
  ['CREATE TEMPORARY TABLE t (a int)', false],
  ['DROP TEMPORARY TABLE t', false],
  ['SET @@autocommit = ON', true],
  ['SET @autocommit = 1', false],
  ['ANALYZE SELECT 1', false],
  ['SET @a = @@autocommit', false],
  ['/*!40000 ALTER TABLE t DISABLE KEYS */', true],
  ['/*M!100100 TRUNCATE t*/', true],
  ['/*!*/ /*!DROP*/ TABLE t', true],
  ['CREATE /*!32302 TEMPORARY */ TABLE t (a int)', false],
  ['/* ! ALTER TABLE t */ DO 2*/* ; DROP TABLE t */3', false],
  ["SET STATEMENT lock_wait_timeout=1, sql_mode=' FOR ' FOR TRUNCATE t", true],
  ['SET STATEMENT a=1 FOR SET STATEMENT b=1 FOR ALTER TABLE t FORCE', true],
  ['SET STATEMENT a=1 FOR SELECT 1 FOR UPDATE', false],
  ['SET STATEMENT a=1 FOR UPDATE t SET autocommit = 1', false],
  ["SET autocommit='ON'", true],
  ['SET `autocommit` = "on"', true],
  ['SET autocommit = (1)', true],
  ["SET autocommit='OFF'", false],
  ['SET @`autocommit` = 1', false],
])('on MySQL, %j commits implicitly: %s', (sql, expected) => {
  expect([commitsImplicitly(sql, 'mysql'), commitsImplicitly(sql, 'postgres')]).toEqual([expected, false]);
});

it.each([
  ['SELECT 1; set role admin', true],
  ['RELEASE SAVEPOINT a', true],
  ['UPDATE t\nSET a = 1', false],
])('%j needs its session: %s', (sql, expected) => {
  expect(needsSession(sql, 'postgres')).toBe(expected);
});

describe('mayCommit()', () => {
  it.each([
    ['postgres', 'COMMIT /* ROLLBACK */', true],
    ['postgres', '-- ROLLBACK\nend', true],
    ['postgres', 'COMMIT; ROLLBACK', true],
    ['postgres', 'ROLLBACK TO SAVEPOINT a; COMMIT', true],
    ['postgres', "PREPARE TRANSACTION 'ROLLBACK'", true],
    ['mariadb', 'BEGIN', true],
    ['mariadb', 'TRUNCATE rollback', true],
    ['mysql', '/*! COMMIT; */ ROLLBACK', true],
    ['postgres', '/* COMMIT */ rollback;', false],
    ['postgres', 'ABORT', false],
    ['postgres', 'ROLLBACK; RESET ALL', false],
    ['postgres', 'ROLLBACK TO SAVEPOINT a', false],
    ['postgres', 'TRUNCATE drafts', false],
    ['postgres', "SELECT 'COMMIT'", false],
    ['mariadb', 'BEGIN NOT ATOMIC SET SESSION autocommit = @saved; ROLLBACK AND CHAIN; END', false],
  ] as const)('on %s, for %j, returns %s', (engine, sql, expected) => {
    expect(mayCommit(sql, engine)).toBe(expected);
  });
});
