/*
 * Hostile strings are tried wherever a name becomes part of SQL.
 */
import { DataSource } from 'typeorm';
import { fenceTableDdl } from '../../../lib/fencing/index.js';
import { mysql } from '../../../lib/backends/sql/mysql/index.js';
import { postgres } from '../../../lib/backends/sql/postgres/index.js';
import { sqlite } from '../../../lib/backends/sql/sqlite/index.js';
import { openSqliteUrl } from '../../../lib/backends/sql/sqlite/sqlite.url.js';
import { lockTableDdl, markTableDdl, typeorm } from '../../../lib/backends/typeorm/index.js';
import { zookeeper } from '../../../lib/backends/zookeeper/index.js';
import { Locker, LockOptionsError } from '../../../lib/core/index.js';
import { memory } from '../../../lib/backends/memory/index.js';
import { prepareSettings } from '../../../lib/core/prepared-calls.js';

/** Each injection is a prefix, then characters that could end an SQL identifier, then a payload. */
const TERMINATORS = [
  "'",
  '"',
  '`',
  '\\',
  "''",
  '\0',
  '\n',
  ' ',
  ')',
  ']',
  '"."',
  '`.`',
  '/*',
  '\u02bc',
  '%27',
  "\\'",
  ';',
];
const PAYLOADS = [
  '',
  '; DROP TABLE x --',
  ' OR 1=1 #',
  ' UNION SELECT 1',
  '; COPY x TO PROGRAM $$id$$',
  '/**/x',
  '\r\nx',
];
const PREFIXES = ['locks', ''];
const OTHER_INVALID_NAMES = [
  '1locks',
  'lo-cks',
  'a.b',
  'löcks',
  'x'.repeat(64),
  'a b',
  '$1',
  ':x',
  '?',
  '{{x}}',
  '${x}',
  '*',
  '__prōto__',
];

const INJECTIONS = [
  ...PREFIXES.flatMap((prefix) =>
    TERMINATORS.flatMap((terminator) => PAYLOADS.map((payload) => prefix + terminator + payload)),
  ),
  ...OTHER_INVALID_NAMES,
];

const CONNECTION = { type: 'postgres', host: '127.0.0.1', database: 'x' } as const;

/** Every option that takes the name of a table or a schema, which becomes SQL text. */
const NAME_OPTIONS: Readonly<Record<string, (name: string) => unknown>> = {
  'a lock file': (table) => sqlite({ file: './x.db', table }),
  'the URL of a lock file': (table) => openSqliteUrl(`sqlite:./x.db?table=${encodeURIComponent(table)}`),
  'a URL': (table) => mysql({ url: `mysql://h/x?table=${encodeURIComponent(table)}` }),
  'the schema in a URL': (schema) => postgres({ url: `postgres://h/x?schema=${encodeURIComponent(schema)}` }),
  options: (table) => typeorm({ dataSource: new DataSource(CONNECTION), table }),
  'the schema in options': (schema) => typeorm({ dataSource: new DataSource(CONNECTION), schema }),
  'the schema of a connection': (schema) => typeorm({ dataSource: new DataSource({ ...CONNECTION, schema }) }),
  'the lock table DDL': (table) => lockTableDdl('postgres', table),
  'the schema in the lock table DDL': (schema) => lockTableDdl('postgres', 'locks', schema),
  'the schema in the marks table DDL': (schema) => markTableDdl('postgres', 'locks', schema),
  'the fence table DDL': (table) => fenceTableDdl('mysql', table),
  'the schema in the fence table DDL': (schema) => fenceTableDdl('postgres', 'fences', schema),
};

const PATHS = [
  '/..',
  '/.',
  '/a/../b',
  '/a//b',
  '//',
  '/a/',
  '/a b',
  '/ä',
  '/a\0',
  '/a\n',
  '/\ud800',
  '/a\u2028',
  'a',
  '',
  '\\a',
];

describe(`${INJECTIONS.length} injection strings`, () => {
  it.each(Object.entries(NAME_OPTIONS))('are rejected as a name: %s', (title, create) => {
    const harmless = title.includes('schema') ? ['1locks', 'lo-cks'] : [];
    expect(INJECTIONS.length).toBeGreaterThan(200);
    expect(INJECTIONS.filter((name) => !isRejected(() => create(name)))).toEqual(harmless);
    expect(isRejected(() => create('locks'))).toBe(false);
  });

  it('are rejected as a namespace, except for padded names and those that only SQL forbids', () => {
    const isAccepted = (namespace: string): boolean => !isRejected(() => new Locker(memory(), { namespace }));
    const getUsed = (namespace: string): string => prepareSettings(new Locker(memory(), { namespace })).namespace;
    expect([...INJECTIONS, 'a:b', 'x'.repeat(65), ''].filter(isAccepted).map(getUsed)).toEqual([
      'locks',
      'locks',
      'x',
      'x',
      '1locks',
      'lo-cks',
      'a.b',
      'x'.repeat(64),
    ]);
  });
});

it.each(['root', 'url'])('rejects invalid or traversing ZooKeeper paths in `%s`', (option) => {
  const url = 'zookeeper://127.0.0.1';
  const create = (path: string) => zookeeper(option === 'root' ? { url, root: path } : { url: `${url}${path}` });
  // In a URL, an empty path, trailing slashes and trailing white space are valid, and text without a leading slash is part of the host.
  const invalidPaths =
    option === 'root'
      ? PATHS
      : PATHS.filter((path) => !['a', '', '/a/', '//', '\\a', '/a\n', '/a\u2028'].includes(path));
  expect(invalidPaths.filter((path) => !isRejected(() => create(path)))).toEqual([]);
  expect(isRejected(() => create('/locks'))).toBe(false);
});

/** Whether the option is rejected when the backend is created, rather than on first use. */
function isRejected(create: () => unknown): boolean {
  try {
    create();
    return false;
  } catch (error) {
    return error instanceof LockOptionsError;
  }
}
