import { getEditDistance } from '../core/util/edit-distance.js';
import type { Parameter } from './parameter.reader.js';
import { findRenamedParameters, removeSuffix } from './renamed-parameter.js';
import { formatPlaceholder, type Placeholder, rewriteExpression } from './template.parser.js';

const TARGET_HINT =
  'A compiler `target` below ES2018 can hide the parameters of an async method. If yours is lower, raise it, also for tests.';

interface MethodSignature {
  /** `undefined` if the parameters could not be read from the source code. */
  readonly parameters: readonly Parameter[] | undefined;
  /** The names given with `@LockKey()`. */
  readonly lockKeyNames: readonly string[];
  /** Whether `parameters` may belong to a wrapper that another decorator installed. */
  readonly mayBeWrapped: boolean;
}

/**
 * Explains why a placeholder matches no parameter, and suggests only the fixes that fit the method's signature. The
 * result completes a sentence that starts with "Key template … of Class.method".
 */
export function describeUnknownPlaceholder(placeholder: Placeholder, signature: MethodSignature): string {
  const { name, path, text } = placeholder;
  if (name === 'this') return describeThisPlaceholder(placeholder);
  const { parameters, lockKeyNames, mayBeWrapped } = signature;
  const workaround = `Mark the parameter with @LockKey('${name}'), or use its position, such as ${formatPlaceholder('0', path)}.`;

  if (parameters === undefined) {
    return `has ${text}, but the parameter names cannot be read from the source code. ${workaround}`;
  }

  const problem = `has ${text}, but ${describeParameters(parameters, lockKeyNames)}.`;
  const bundlerHint = `A bundler may have renamed the parameter. ${workaround}`;
  if (findRenamedParameters(parameters, name).length > 1) return `${problem} ${bundlerHint}`;

  // A build with another target would not have such a name, so never suggest it.
  if (parameters.some(isCompilerName)) return `${problem} ${TARGET_HINT}`;

  const hints: string[] = [];
  const isMinified = name.length > 1 && looksMinified(parameters);
  // A minified name can change with every build, so never suggest one.
  const suggestion = suggestPlaceholder(
    rewriteExpression(placeholder) ?? placeholder,
    isMinified ? [] : parameters,
    lockKeyNames,
  );
  if (suggestion !== undefined) hints.push(`Did you mean \`${suggestion}\`?`);

  const destructured = parameters.findIndex((parameter) => parameter.name === undefined && !parameter.rest);
  if (mayBeWrapped) hints.push(`Another decorator may be hiding the real parameters. ${workaround}`);
  else if (isMinified) hints.push(`The code appears to be minified, which renames parameters. ${workaround}`);
  else if (destructured >= 0) {
    const example = formatPlaceholder(String(destructured), path.length > 0 ? path : [name]);
    hints.push(
      `A destructured parameter has no name. Use its position, such as ${example}, or name it with @LockKey().`,
    );
  } else if (parameters.length === 0) hints.push('Add the parameter, or remove the placeholder.', TARGET_HINT);
  else if (suggestion === undefined) hints.push('Use one of these names.', bundlerHint);
  else if (parameters.some(({ name: other = '' }) => removeSuffix(other) !== other)) hints.push(bundlerHint);
  return `${problem} ${hints.join(' ')}`;
}

function describeThisPlaceholder({ path, text }: Placeholder): string {
  const accessors = path.map((segment) => (/^\d+$/.test(segment) ? `[${segment}]` : `.${segment}`));
  const value = `this${accessors.join('') || '.id'}`;
  return (
    `has ${text}, but a placeholder can only read a parameter. To read the instance, use a key function that is not ` +
    `an arrow function, such as: function (this: Service, id: string) { return formatKey\`order:\${${value}}:\${id}\`; }`
  );
}

function describeParameters(parameters: readonly Parameter[], lockKeyNames: readonly string[]): string {
  if (parameters.length === 0) return 'the method has no parameters';
  const names = parameters.map(({ name, rest }) => (rest ? '...' : '') + (name ?? '{}'));
  const aliases = lockKeyNames.length === 0 ? '' : ` and the @LockKey names are (${lockKeyNames.join(', ')})`;
  return `the parameters are (${names.join(', ')})${aliases}`;
}

/** For a low target, TypeScript renames `id` to `id_1`, and SWC to `_0`. */
function isCompilerName({ name = '' }: Parameter): boolean {
  return /_\d+$/.test(name);
}

/** Minifiers give parameters single-character names. */
function looksMinified(parameters: readonly Parameter[]): boolean {
  const names = parameters.flatMap(({ name }) => name ?? []);
  return names.length > 0 && names.every((name) => name.length === 1);
}

/** Returns the placeholder with the most similar name, or with the name of the only parameter. */
function suggestPlaceholder(
  { name, path }: Placeholder,
  parameters: readonly Parameter[],
  lockKeyNames: readonly string[],
): string | undefined {
  const candidates = [...lockKeyNames, ...parameters.flatMap((parameter) => parameter.name ?? [])];
  const [closest = parameters.length === 1 ? candidates[0] : undefined] = candidates
    .filter((candidate) => isSimilar(name, candidate))
    .sort((a, b) => getEditDistance(name, a) - getEditDistance(name, b));
  if (closest === undefined) return undefined;
  // A rest parameter is only valid with an index.
  const isRest = parameters.some((parameter) => parameter.rest && parameter.name === closest);
  return formatPlaceholder(closest, isRest && !/^\d+$/.test(path[0] ?? '') ? ['0', ...path] : path);
}

/** Two names are similar if they differ by a typo, or if one has all the words of the other (`seatId` and `seat`). */
function isSimilar(a: string, b: string): boolean {
  const [wordsA, wordsB] = [splitWords(a), splitWords(b)];
  if (containsAll(wordsA, wordsB) || containsAll(wordsB, wordsA)) return true;
  return getEditDistance(wordsA.join(''), wordsB.join('')) <= Math.max(a.length, b.length) / 3;
}

function containsAll(words: readonly string[], subset: readonly string[]): boolean {
  return subset.length > 0 && subset.every((word) => words.includes(word));
}

/** Splits a camelCase, snake_case or kebab-case name into lower-case words. */
function splitWords(name: string): string[] {
  return name
    .split(/[_$-]|(?<=\p{Ll})(?=\p{Lu})/u)
    .filter((word) => word !== '')
    .map((word) => word.toLowerCase());
}
