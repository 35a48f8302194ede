import { createSeededRandom } from '../../support/random.js';

/**
 * The parts of base keys: letters that case folding or normalization changes, separators, escapes, and query syntax.
 */
const FRAGMENTS = [
  ...['order', 'Straße', 'é', 'ﬁn', 'ı', 'İ', 'ａｂ', 'ω', 'Å', '각', '👩‍👧', '💩', '\u202e', '\ufeff', '\u2028'],
  ...[':', '::', '/', '..', '/../', '.', '%', '%2F', '%00', '{', '}', '{x}', '*', '?', '[a]', '_', '\\', ' ', '\u00a0'],
  ...["'", '"', '`', ';--', "' OR 1=1 #", ')); DROP TABLE x', '$1', ':a', '?1', '*3\\r\\n', ']] redis.call', '$(id)'],
  ...['__proto__', 'constructor', 'null', 'NaN', '0', '00', '1e0', '9007199254740993', 'lock', 'lease'],
];

/** Variants of a key that a collation, an encoding, a path parser or a number parser could treat as equal. */
const VARIANTS: readonly ((key: string) => string)[] = [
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

/** @returns families of distinct keys. The keys in one family are variants of the same base key. */
export function createKeyFamilies(seed: number, count: number): string[][] {
  const random = createSeededRandom(seed);
  const known = new Set<string>();
  const result: string[][] = [];
  while (result.length < count) {
    const length = 1 + Math.floor(random() * 4);
    const base = Array.from({ length }, () => FRAGMENTS[Math.floor(random() * FRAGMENTS.length)]).join('');
    const family = VARIANTS.map((toVariant) => toVariant(base)).filter((key) => {
      const isNew = !known.has(key) && key.isWellFormed();
      known.add(key);
      return isNew;
    });
    if (family.length > 1) result.push(family);
  }
  return result;
}

export function countPairs(families: readonly (readonly unknown[])[]): number {
  return families.reduce((sum, { length }) => sum + (length * (length - 1)) / 2, 0);
}

const TWO_MEGABYTES = 2 * 1024 ** 2;

/** Invalid keys, which must be rejected before they reach a backend. */
export const INVALID_KEYS: readonly unknown[] = [
  // Not strings.
  ...[undefined, null, 0, -0, NaN, 1n, true, Symbol('key'), {}, Object.create(null), () => 'key', new Date(0)],
  ...[Object('key'), { toString: () => 'key' }, new Map(), Buffer.from('key'), new Proxy({}, {}), [''], [1], [['key']]],
  // Control characters. Backends reject them or truncate at them, and protocols use them as delimiters.
  ...Array.from({ length: 32 }, (_, code) => `key${String.fromCharCode(code)}`),
  ...Array.from({ length: 33 }, (_, code) => `key${String.fromCharCode(0x7f + code)}`),
  '*1\r\n$8\r\nFLUSHALL\r\n',
  // Unpaired surrogates, which all become the same replacement character in UTF-8.
  ...['\ud800', '\udfff', 'key\ud83d', '\ude00key', '\ude00\ud83d', 'a\ud800b'],
  // Empty or too long.
  ...['', 'x'.repeat(513), '€'.repeat(171), '💩'.repeat(129), `e${'\u0301'.repeat(32_768)}`, 'x'.repeat(TWO_MEGABYTES)],
];
