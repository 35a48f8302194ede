import { getAccess } from '../../../lib/fencing/clients/joined.client.js';
import { isWrite } from '../../../lib/fencing/transaction/statements/is-write.js';
import { makesSerializable, takesLock } from '../../../lib/fencing/transaction/statements/row-lock.js';
import { splitStatements } from '../../../lib/fencing/transaction/statements/split-statements.js';
import { createSeededRandom } from '../../support/random.js';
import { SEED } from '../../support/rounds.js';

/** The delimiters of a comment or a string, and a text that does not end it. */
type Enclosure = [opening: string, closing: string, special: string];
type Enclosures = Record<'postgres' | 'mariadb' | 'sqlite', Enclosure[]>;

const INSERT = 'INSERT INTO t VALUES (1)';
const FUNCTION = `CREATE FUNCTION f() RETURNS void BEGIN ATOMIC SELECT FROM t FOR UPDATE; ${INSERT}; END`;
const TRIGGER = `CREATE TRIGGER a AFTER INSERT ON s FOR EACH ROW BEGIN ${INSERT}; ${INSERT}; END`;
const PROCEDURE = `CREATE PROCEDURE p() BEGIN IF a THEN BEGIN ${INSERT}; END; END IF; ${INSERT}; END`;

it.each([
  ['postgres', `SET LOCAL lock_timeout = '1s'; ${INSERT}`, 'write'],
  ['postgres', `SELECT set_config('a', ';', true); /* b */ ${INSERT};`, 'write'],
  ['postgres', `SELECT 'C:\\'; ${INSERT}`, 'write'],
  ['postgres', `SELECT a #> '{b}' FROM t; ${INSERT}`, 'write'],
  ['postgres', `SELECT 1; WITH a AS (${INSERT} RETURNING id) TABLE a`, 'write'],
  ['postgres', 'SELECT 1; COPY "t" FROM STDIN', 'write'],
  ['postgres', `;${INSERT}`, 'write'],
  ['postgres', `SELECT 1 --; ${INSERT}`, 'none'],
  ['postgres', `SELECT $a$; ${INSERT}$a$`, 'none'],
  ['postgres', `SELECT E'\\'; ${INSERT}'`, 'none'],
  ['postgres', `/* a /* b */ ${INSERT} */ SELECT 1`, 'none'],
  ['postgres', `/*! ${INSERT} */ SELECT 1`, 'none'],
  ['postgres', 'SELECT 1 --FROM t', 'none'],
  ['postgres', 'SELECT 1; SELECT * FROM t', 'read'],
  ['mariadb', `SET @a = 1--1; ${INSERT}`, 'write'],
  ['mariadb', `SET @a = 1; /*!50000 ${INSERT} */`, 'write'],
  ['mariadb', `SET STATEMENT max_statement_time = 1 FOR ${INSERT}`, 'write'],
  ['mariadb', 'SET STATEMENT max_statement_time = 1 FOR SELECT * FROM t', 'read'],
  ['mariadb', `SELECT 'it\\'s; ${INSERT}'`, 'none'],
  ['mariadb', `SELECT 1 #; ${INSERT}`, 'none'],
  ['mariadb', 'SELECT 1 # FROM t', 'none'],
  ['sqlite', `PRAGMA defer_foreign_keys = ON; ${INSERT}`, 'write'],
] as const)('on %s, %j has the access "%s"', (engine, sql, access) => {
  expect(getAccess(sql, engine)).toBe(access);
});

describe.each([
  ['postgres', FUNCTION],
  ['postgres', `CREATE FUNCTION f() RETURNS void LANGUAGE plpgsql AS $$BEGIN ${INSERT}; ${INSERT}; END$$`],
  ['sqlite', TRIGGER],
  ['mariadb', TRIGGER],
  ['mariadb', PROCEDURE],
  ['mariadb', `CREATE TRIGGER a AFTER INSERT ON s FOR EACH ROW IF a THEN ${INSERT}; ${INSERT}; END IF`],
  ['mariadb', `CREATE TRIGGER a AFTER INSERT ON s FOR EACH ROW FOLLOWS b IF a THEN ${INSERT}; ${INSERT}; END IF`],
  ['mariadb', `CREATE TRIGGER a AFTER INSERT ON s FOR EACH ROW CASE WHEN a THEN ${INSERT}; ${INSERT}; END CASE`],
  ['mariadb', `CREATE PROCEDURE p(a int) WHILE a DO ${INSERT}; ${INSERT}; END WHILE`],
] as const)('on %s, the definition %j', (engine, definition) => {
  it('neither writes nor locks', () => {
    for (const sql of [definition, `SELECT 1; ${definition}; /* a */ ${definition};`]) {
      expect([isWrite(sql, engine), takesLock(sql, engine)]).toEqual([false, false]);
    }
  });

  it.each([
    ['before it', `SELECT 1; ${INSERT}; ${definition}`],
    ['after it', `${definition}; ${INSERT}`],
    ['between it and another', `${definition}; ${INSERT}; ${definition}`],
  ])('does not hide a write %s', (_, sql) => {
    expect(isWrite(sql, engine)).toBe(true);
  });
});

it.each([
  ['a COMMIT that is spelled END', `BEGIN; ${FUNCTION}; ${INSERT}; END`],
  ['a column that is named begin', `CREATE TABLE s (begin date); ${INSERT}`],
])('does not take %s for a part of a definition', (_, sql) => {
  expect(isWrite(sql, 'postgres')).toBe(true);
});

it('on MariaDB, does not take a table with a column named event for a definition', () => {
  const table = 'CREATE TEMPORARY TABLE s AS SELECT event, CASE WHEN a THEN 1 END FROM log';
  expect(isWrite(`${table}; ${INSERT}; IF a THEN SELECT 1; END IF`, 'mariadb')).toBe(true);
});

it.each([
  ['postgres', 'SELECT * FROM t --FOR UPDATE', false],
  ['postgres', 'SELECT * FROM t /* a /* b */ FOR UPDATE */', false],
  ['postgres', 'SELECT * FROM t /*! FOR UPDATE */', false],
  ['postgres', 'SELECT $$ FOR UPDATE $$ FROM t', false],
  ['postgres', "SELECT a #> '{b}' FROM t FOR UPDATE", true],
  ['postgres', "SELECT * FROM t WHERE a = 'C:\\' FOR UPDATE", true],
  ['postgres', `${INSERT}; SELECT * FROM t FOR UPDATE`, true],
  ['postgres', `LOCK TABLE t; ${INSERT}`, true],
  ['mariadb', 'SELECT * FROM t # FOR UPDATE', false],
  ['mariadb', "SELECT * FROM t WHERE a = 'it\\'s for update'", false],
  ['mariadb', 'SET STATEMENT max_statement_time = 1 FOR UPDATE t SET a = 1', false],
  ['mariadb', 'SELECT 1--1 FROM t FOR UPDATE', true],
  ['mariadb', 'SELECT * FROM t /*! FOR UPDATE */', true],
  ['mariadb', "SET @a = 'SELECT * FROM t FOR UPDATE'; PREPARE b FROM @a; EXECUTE b", true],
] as const)('on %s, %j takes a lock: %s', (engine, sql, expected) => {
  expect(takesLock(sql, engine)).toBe(expected);
});

it.each([
  ['postgres', 'BEGIN --ISOLATION LEVEL SERIALIZABLE', false],
  ['mariadb', 'SELECT 1 # ISOLATION LEVEL SERIALIZABLE', false],
  ['postgres', 'BEGIN ISOLATION LEVEL SERIALIZABLE', true],
] as const)('on %s, %j makes the transaction serializable: %s', (engine, sql, expected) => {
  expect(makesSerializable(sql, engine)).toBe(expected);
});

describe('a random text', () => {
  const NOISE = [';', ' ', `; ${INSERT}`, ' FOR UPDATE ', '; END', '; CREATE TRIGGER a BEGIN', '--', '#', '(', 'é'];
  const COMMENTS: Enclosures = {
    postgres: [
      ['--', '\n', "'"],
      ['/* ', ' */', " /* ' */ "],
    ],
    mariadb: [
      ['-- ', '\n', "'"],
      ['#', '\n', '"'],
      ['/* ', ' */', " /* ' "],
    ],
    sqlite: [
      ['--', '\n', "'"],
      ['/* ', ' */', " /* ' "],
    ],
  };
  const STRINGS: Enclosures = {
    postgres: [
      ["'", "'", '\\'],
      ["E'", "'", "\\'"],
      ['$a$', '$a$', " $$ '"],
      ['"', '"', "'"],
    ],
    mariadb: [
      ["'", "'", "\\'"],
      ['"', '"', '\\\\'],
      ['`', '`', '\\'],
    ],
    sqlite: [
      ["'", "'", '\\'],
      ["'", "'", "''"],
    ],
  };
  const KINDS = [
    { sql: 'SET a = ?', writes: false, locks: false },
    { sql: 'SELECT ? FROM t', writes: false, locks: false },
    { sql: 'SELECT ? FROM t FOR UPDATE', writes: false, locks: true },
    { sql: 'INSERT INTO t VALUES ( ? )', writes: true, locks: false },
    { sql: 'WITH a AS ( SELECT ? ) DELETE FROM t', writes: true, locks: false },
    { sql: 'UPDATE t SET a = ( SELECT ? FROM s FOR UPDATE )', writes: true, locks: true },
  ];

  it.each(['postgres', 'mariadb', 'sqlite'] as const)('on %s, counts as its statements do', (engine) => {
    const random = createSeededRandom(SEED);
    const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!;
    const enclose = ([opening, closing, special]: Enclosure): string =>
      opening + Array.from({ length: pick([0, 1, 4]) }, () => pick([...NOISE, special, special])).join('') + closing;
    const createGap = (): string => (random() < 0.2 ? ` ${enclose(pick(COMMENTS[engine]))}` : ' ');
    const fill = (sql: string): string =>
      ` ${sql} `.replaceAll(/[ ?]/g, (mark) => (mark === '?' ? enclose(pick(STRINGS[engine])) : createGap()));

    for (let round = 0; round < 500; round++) {
      const kinds = Array.from({ length: pick([1, 2, 4]) }, () => pick(KINDS));
      const statements = kinds.map(({ sql }) => fill(sql));
      const sql = statements.join(';');

      expect({
        statements: splitStatements(sql, engine),
        writes: isWrite(sql, engine),
        locks: takesLock(sql, engine),
      }).toEqual({
        statements,
        writes: kinds.some(({ writes }) => writes),
        locks: kinds.some(({ locks }) => locks),
      });
    }
  });
});
