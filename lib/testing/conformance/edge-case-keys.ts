/** Keys that a backend, collation, encoding or language might confuse with another key, or fail to treat as a key. */
export const EDGE_CASE_KEYS: readonly string[] = [
  // Letters that a collation may treat as equal: case, accents, width, ligatures and Unicode normalisation.
  ...[
    'order',
    'Order',
    'ORDER',
    'örder',
    'o\u0308rder',
    'ｏｒｄｅｒ',
    'straße',
    'strasse',
    'ﬁ',
    'fi',
    'ı',
    'i',
    'I',
    'İ',
  ],
  // Whitespace that a column may trim or pad, and invisible characters.
  ...[
    'a',
    'a ',
    'a  ',
    ' a',
    ' ',
    '  ',
    'a\u00a0',
    'a\u3000',
    'a\u200b',
    'a\u2028',
    '\ufeffa',
    '\u202ea',
    'a\u0301\u0301',
  ],
  // Surrogate pairs, with and without joiners, and the replacement character.
  ...['👩', '👩\u200d👩\u200d👧', '👩👩👧', '💩', '\ufffd', '\u{10ffff}'],
  // Strings that an untyped column may convert to a number or another value.
  ...['1', '01', '1.0', '1e0', '+1', '-1', '0', '-0', 'NaN', 'null', 'NULL', 'undefined', 'true', '9007199254740993'],
  // Paths.
  ...['.', '..', '/', '//', 'p/q', 'p//q', 'p/../q', 'q', 'p%2Fq', 'p%2fq', '%', '%2e%2e', '~', 'C:\\p'],
  // Separators, cluster tags, globs, LIKE.
  ...[':', '::', 'p:', ':p', 'p:q', '{', '}', '{}', '{p}', '{p}{q}', '*', 'p*', '?', '[a-z]', '_', 'p_q', '\\', '\\*'],
  // SQL, Lua, shell, RESP, templates.
  ...["'", "''", '"', '`', "'; DROP TABLE locks; --", "' OR '1'='1", '$1', ':name', '?1', '@p', '/*', '--', '#', ';'],
  ...["redis.call('flushall')", ']]', '$(id)', '`id`', '*3', '$3', '<id>', '${id}', '{{id}}'],
  // Built-in JavaScript property and event names.
  ...['__proto__', 'constructor', 'toString', 'hasOwnProperty', 'error', 'length'],
  // Keys at the limit of 512 bytes, some of which differ only at the end.
  ...['x'.repeat(512), `${'x'.repeat(511)}y`, 'x'.repeat(511), '€'.repeat(170), '💩'.repeat(128)],
];
