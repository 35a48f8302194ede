import { inspect, types } from 'node:util';

/** The marker in every test secret. It has only letters and digits, so URL and JSON escaping leave it unchanged. */
const MARKER = 'kanarienVogel7Qz';

/** Test passwords. Each contains the marker, so one search finds any of them. */
export const SECRETS = {
  plain: MARKER,
  special: `${MARKER}@:/?#%&=+ ü'"`,
  /** Looks like the path and query of a URL if the user forgets to percent-encode it. */
  unencoded: `${MARKER}/${MARKER}?${MARKER}=${MARKER}&${MARKER}`,
} as const;

const ENCODINGS = [
  MARKER,
  MARKER.toLowerCase(),
  MARKER.toUpperCase(),
  Buffer.from(MARKER).toString('hex'),
  // Every character percent-encoded, which is valid in a URL.
  [...Buffer.from(MARKER)].map((byte) => `%${byte.toString(16)}`).join(''),
  ...[0, 1, 2].flatMap((shift) => getBase64Fragments(shift)),
];

/**
 * Returns the base64 and base64url text that the marker produces inside a longer string, for one of the three byte
 * alignments. Only complete 3-byte groups are kept, because the others depend on the surrounding bytes.
 */
function getBase64Fragments(shift: number): string[] {
  const text = Buffer.from(MARKER.slice(shift)).toString('base64');
  const completeGroups = text.slice(0, Math.floor((MARKER.length - shift) / 3) * 4);
  return [completeGroups, completeGroups.replaceAll('+', '-').replaceAll('/', '_')];
}

function containsSecret(text: string, encodings: readonly string[] = ENCODINGS): boolean {
  return encodings.some((encoding) => text.includes(encoding));
}

/** Limits the search. An error that references this many objects, such as a whole driver, fails the test too. */
const MAX_OBJECTS = 50_000;

/**
 * Searches a value for the secret. Checks the output of common loggers and serializers, and every string and buffer
 * that is reachable through properties. That includes non-enumerable and inherited properties, getters, causes and
 * lists of errors.
 *
 * @returns the serializers and property paths that expose the secret, or an empty array if none does
 */
export function findLeaks(value: unknown, encodings: readonly string[] = ENCODINGS): string[] {
  const found: string[] = [];
  for (const [name, serialize] of Object.entries(SERIALIZERS))
    if (containsSecret(serialize(value), encodings)) found.push(name);
  for (const [path, text] of reachableStrings(value)) if (containsSecret(text, encodings)) found.push(path);
  return found;
}

const SERIALIZERS: Readonly<Record<string, (value: unknown) => string>> = {
  String: (value) => trySerialize(() => String(value)),
  'String of the cause': (value) => trySerialize(() => String((Object(value) as Error).cause)),
  stack: (value) => trySerialize(() => String((Object(value) as Error).stack)),
  inspect: (value) => inspect(value),
  'inspect in full': (value) =>
    inspect(value, { depth: Infinity, showHidden: true, maxStringLength: null, maxArrayLength: null }),
  'inspect with getters': (value) => trySerialize(() => inspect(value, { depth: 10, showHidden: true, getters: true })),
  JSON: (value) => trySerialize(() => JSON.stringify(value)),
  'JSON of the properties': (value) => trySerialize(() => JSON.stringify({ ...Object(value) })),
};

/** Returns an empty string if serialization throws, because nothing is exposed in that case. */
function trySerialize(serialize: () => unknown): string {
  try {
    return String(serialize());
  } catch {
    return '';
  }
}

function* reachableStrings(root: unknown): Generator<[path: string, text: string]> {
  const visited = new Set<object>();
  const pending: [path: string, value: unknown][] = [['', root]];
  for (let next = pending.pop(); next; next = pending.pop()) {
    const [path, value] = next;
    if (typeof value === 'string') yield [path, value];
    if ((typeof value !== 'object' && typeof value !== 'function') || value === null || visited.has(value)) continue;
    visited.add(value);
    if (visited.size > MAX_OBJECTS)
      throw new Error(`The value references more than ${MAX_OBJECTS} objects. Last path: ${path}`);
    if (types.isUint8Array(value)) yield [path, Buffer.from(value).toString('latin1')];
    if (types.isMap(value) || types.isSet(value)) pending.push([`${path}.entries`, [...value]]);
    for (const [name, property] of properties(value)) pending.push([`${path}.${name}`, property]);
  }
}

function* properties(value: object): Generator<[name: string, property: unknown]> {
  for (let owner: object | null = value; owner; owner = Object.getPrototypeOf(owner) as object | null) {
    for (const key of Reflect.ownKeys(owner)) {
      // Static members of the class are not exposed by its instances.
      if (key === 'constructor') continue;
      yield [String(key), tryRead(owner, key, value)];
    }
  }
}

function tryRead(owner: object, key: PropertyKey, receiver: object): unknown {
  try {
    return Reflect.get(owner, key, receiver);
  } catch {
    return undefined;
  }
}
