import { inspect, types } from 'node:util';

/** Letters and digits only: every encoding of it but base64 and hex leaves it as it is. */
const CORE = 'kanarienVogel7Qz';

/** Passwords that have to be looked for in every encoding; all contain the core. */
export const SECRETS = {
  plain: CORE,
  special: `${CORE}@:/?#%&=+ ü'"`,
  /** What looks like more of a URL where somebody forgot to encode it. */
  unencoded: `${CORE}/${CORE}?${CORE}=${CORE}&${CORE}`,
} as const;

const FORMS = [
  CORE,
  CORE.toLowerCase(),
  CORE.toUpperCase(),
  Buffer.from(CORE).toString('hex'),
  // As URLs may carry it, each letter encoded.
  [...Buffer.from(CORE)].map((byte) => `%${byte.toString(16)}`).join(''),
  ...[0, 1, 2].flatMap((shift) => base64Inside(shift)),
];

/** What base64 makes of the core wherever it stands in a longer text: the groups that are all its own. */
function base64Inside(shift: number): string[] {
  const text = Buffer.from(CORE.slice(shift)).toString('base64');
  const whole = text.slice(0, Math.floor((CORE.length - shift) / 3) * 4);
  return [whole, whole.replaceAll('+', '-').replaceAll('/', '_')];
}

function shows(text: string, forms: readonly string[] = FORMS): boolean {
  return forms.some((form) => text.includes(form));
}

/** How far one looks: an error that drags a whole driver along is a finding by itself. */
const MOST_OBJECTS = 50_000;

/**
 * Every way by which a value comes out: what loggers and serializers make of it, and every string and buffer that can be
 * reached from it by properties, hidden and inherited ones and getters among them, causes and lists of errors too.
 *
 * @returns where the secret shows; empty: nowhere
 */
export function spills(value: unknown, forms: readonly string[] = FORMS): string[] {
  const found: string[] = [];
  for (const [way, write] of Object.entries(WAYS)) if (shows(write(value), forms)) found.push(way);
  for (const [path, text] of texts(value)) if (shows(text, forms)) found.push(path);
  return found;
}

const WAYS: Readonly<Record<string, (value: unknown) => string>> = {
  String: (value) => attempt(() => String(value)),
  'String of the cause': (value) => attempt(() => String((Object(value) as Error).cause)),
  stack: (value) => attempt(() => String((Object(value) as Error).stack)),
  inspect: (value) => inspect(value),
  'inspect in full': (value) =>
    inspect(value, { depth: Infinity, showHidden: true, maxStringLength: null, maxArrayLength: null }),
  'inspect with getters': (value) => attempt(() => inspect(value, { depth: 10, showHidden: true, getters: true })),
  JSON: (value) => attempt(() => JSON.stringify(value)),
  'JSON of the properties': (value) => attempt(() => JSON.stringify({ ...Object(value) })),
};

/** What cannot be written shows nothing. */
function attempt(write: () => unknown): string {
  try {
    return String(write());
  } catch {
    return '';
  }
}

function* texts(root: unknown): Generator<[path: string, text: string]> {
  const seen = new Set<object>();
  const ahead: [path: string, value: unknown][] = [['', root]];
  for (let next = ahead.pop(); next; next = ahead.pop()) {
    const [path, value] = next;
    if (typeof value === 'string') yield [path, value];
    if ((typeof value !== 'object' && typeof value !== 'function') || value === null || seen.has(value)) continue;
    seen.add(value);
    if (seen.size > MOST_OBJECTS) throw new Error(`More than ${MOST_OBJECTS} objects hang on it, the last: ${path}`);
    if (types.isUint8Array(value)) yield [path, Buffer.from(value).toString('latin1')];
    if (types.isMap(value) || types.isSet(value)) ahead.push([`${path}.entries`, [...value]]);
    for (const [name, property] of properties(value)) ahead.push([`${path}.${name}`, property]);
  }
}

function* properties(value: object): Generator<[name: string, property: unknown]> {
  for (let owner: object | null = value; owner; owner = Object.getPrototypeOf(owner) as object | null) {
    for (const key of Reflect.ownKeys(owner)) {
      // What a class has is no part of what its instances show.
      if (key === 'constructor') continue;
      yield [String(key), attemptToRead(owner, key, value)];
    }
  }
}

function attemptToRead(owner: object, key: PropertyKey, self: object): unknown {
  try {
    return Reflect.get(owner, key, self);
  } catch {
    return undefined;
  }
}
