import { seeded } from '../../support/random.js';

/** What bases are made of: letters that somebody folds, separators, encodings, languages of stores. */
const FRAGMENTS = [
  ...['order', 'Straße', 'é', 'ﬁn', 'ı', 'İ', 'ａｂ', 'ω', 'Å', '각', '👩‍👧', '💩', '\u202e', '\ufeff', '\u2028'],
  ...[':', '::', '/', '..', '/../', '.', '%', '%2F', '%00', '{', '}', '{x}', '*', '?', '[a]', '_', '\\', ' ', '\u00a0'],
  ...["'", '"', '`', ';--', "' OR 1=1 #", ')); DROP TABLE x', '$1', ':a', '?1', '*3\\r\\n', ']] redis.call', '$(id)'],
  ...['__proto__', 'constructor', 'null', 'NaN', '0', '00', '1e0', '9007199254740993', 'lock', 'lease'],
];

/** Twins: what some collation, encoding, path or number takes for the same. */
const TWINS: readonly ((key: string) => string)[] = [
  (key) => key,
  (key) => key.toUpperCase(),
  (key) => key.toLowerCase(),
  (key) => key.normalize('NFD'),
  (key) => key.normalize('NFKC'),
  (key) => `${key} `,
  (key) => ` ${key}`,
  (key) => `${key}\u200b`,
  (key) => `${key}/`,
  (key) => `./${key}`,
  (key) => `${key}:`,
  (key) => `{${key}}`,
  (key) => `${key}%20`,
  (key) => encodeURIComponent(key),
  (key) => key.replace(/[a-z]/g, (letter) => String.fromCodePoint(letter.charCodeAt(0) + 0xfee0)),
  (key) => `0${key}`,
];

/** @returns families of distinct keys; within one each is some other's twin */
export function families(seed: number, count: number): string[][] {
  const random = seeded(seed);
  const known = new Set<string>();
  const made: string[][] = [];
  while (made.length < count) {
    const length = 1 + Math.floor(random() * 4);
    const base = Array.from({ length }, () => FRAGMENTS[Math.floor(random() * FRAGMENTS.length)]).join('');
    const family = TWINS.map((twin) => twin(base)).filter((key) => {
      const isNew = !known.has(key) && key.isWellFormed();
      known.add(key);
      return isNew;
    });
    if (family.length > 1) made.push(family);
  }
  return made;
}

export function pairsIn(families: readonly (readonly unknown[])[]): number {
  return families.reduce((sum, { length }) => sum + (length * (length - 1)) / 2, 0);
}

const MEGABYTES = 2 * 1024 ** 2;

/** What is no key, and must be refused before a store hears of it. */
export const UNFIT: readonly unknown[] = [
  // Not text.
  ...[undefined, null, 0, -0, NaN, 1n, true, Symbol('key'), {}, Object.create(null), () => 'key', new Date(0)],
  ...[Object('key'), { toString: () => 'key' }, new Map(), Buffer.from('key'), new Proxy({}, {}), [''], [1], [['key']]],
  // Characters that stores refuse, or cut at, and that protocols take for an end.
  ...Array.from({ length: 32 }, (_, code) => `key${String.fromCharCode(code)}`),
  ...Array.from({ length: 33 }, (_, code) => `key${String.fromCharCode(0x7f + code)}`),
  '*1\r\n$8\r\nFLUSHALL\r\n',
  // Half characters, which become one and the same in UTF-8.
  ...['\ud800', '\udfff', 'key\ud83d', '\ude00key', '\ude00\ud83d', 'a\ud800b'],
  // Of no length, or of too much.
  ...['', 'x'.repeat(513), '€'.repeat(171), '💩'.repeat(129), `e${'\u0301'.repeat(32_768)}`, 'x'.repeat(MEGABYTES)],
];
