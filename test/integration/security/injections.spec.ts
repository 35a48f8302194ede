import { fenceTableDdl } from '../../../lib/fencing/index.js';
import { lockTableDdl, sqlite, typeorm } from '../../../lib/backends/typeorm/index.js';
import { zookeeper } from '../../../lib/backends/zookeeper/index.js';
import { Locker, LockOptionsError } from '../../../lib/core/index.js';
import { memory } from '../../../lib/backends/memory/index.js';

/** Ways out of a name, and what is done once outside. */
const EXITS = ["'", '"', '`', '\\', "''", '\0', '\n', ' ', ')', ']', '"."', '`.`', '/*', '\u02bc', '%27', "\\'", ';'];
const ACTS = ['', '; DROP TABLE x --', ' OR 1=1 #', ' UNION SELECT 1', '; COPY x TO PROGRAM $$id$$', '/**/x', '\r\nx'];
const BEGINS = ['locks', ''];
const OTHERS = [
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
  ...BEGINS.flatMap((begin) => EXITS.flatMap((exit) => ACTS.map((act) => begin + exit + act))),
  ...OTHERS,
];

const CONNECTION = { type: 'postgres', host: '127.0.0.1', database: 'x' } as const;

/** Every place where somebody's configuration gives a name that becomes part of SQL text. */
const NAMED: Readonly<Record<string, (name: string) => unknown>> = {
  'a lock file': (table) => sqlite({ file: './x.db', table }),
  'the URL of a lock file': (table) => typeorm({ url: `sqlite:./x.db?table=${encodeURIComponent(table)}` }),
  'a URL': (table) => typeorm({ url: `mysql://h/x?table=${encodeURIComponent(table)}` }),
  'the schema in a URL': (schema) => typeorm({ url: `postgres://h/x?schema=${encodeURIComponent(schema)}` }),
  options: (table) => typeorm({ connection: CONNECTION, table }),
  'the schema in options': (schema) => typeorm({ connection: CONNECTION, schema }),
  'the schema of a connection': (schema) => typeorm({ connection: { ...CONNECTION, schema } }),
  'the DDL of locks': (table) => lockTableDdl('postgres', table),
  'the schema in the DDL of locks': (schema) => lockTableDdl('postgres', 'locks', schema),
  'the DDL of fences': (table) => fenceTableDdl('mysql', table),
  'the schema in the DDL of fences': (schema) => fenceTableDdl('postgres', 'fences', schema),
  'the namespace of keys': (namespace) => new Locker(memory(), { namespace: `a:${namespace}` }),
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

describe(`none of ${INJECTIONS.length} strings`, () => {
  it.each(Object.entries(NAMED))('is taken for the name of a table or the like: %s', (_, make) => {
    expect(INJECTIONS.length).toBeGreaterThan(200);
    expect(INJECTIONS.filter((name) => !isRefused(() => make(name)))).toEqual([]);
    expect(isRefused(() => make('locks'))).toBe(NAMED['the namespace of keys'] === make);
  });
});

it.each(['root', 'url'])('paths of ZooKeeper that lead elsewhere are refused: %s', (option) => {
  const url = 'zookeeper://127.0.0.1';
  const make = (path: string) => zookeeper(option === 'root' ? { url, root: path } : { url: `${url}${path}` });
  // Of a URL none is the root, and what follows a host without a slash is part of the host.
  const own = option === 'root' ? PATHS : PATHS.filter((path) => !['a', '', '/a/', '//', '\\a'].includes(path));
  expect(own.filter((path) => !isRefused(() => make(path)))).toEqual([]);
  expect(isRefused(() => make('/locks'))).toBe(false);
});

/** When the store is made, not when it is first used. */
function isRefused(make: () => unknown): boolean {
  try {
    make();
    return false;
  } catch (error) {
    return error instanceof LockOptionsError;
  }
}
