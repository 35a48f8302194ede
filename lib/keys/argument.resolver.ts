import type { LockKeyError } from '../core/contract/errors.js';
import { getDeclaringClass, isStatic, type DecoratedMethod } from './decorated-method.js';
import { findMemberParameters } from './class.reader.js';
import { type Parameter, readParameters } from './parameter.reader.js';
import { tokenize } from './source.tokenizer.js';
import type { Placeholder } from './template.parser.js';

/** Where a placeholder's value stands in the arguments of a call. */
export interface ResolvedPlaceholder extends Placeholder {
  readonly position: number;
  /** It stands for all the arguments from `position` on. */
  readonly rest: boolean;
}

const POSITION = /^(?:0|[1-9]\d*)$/;

/** Marks first, then positions, then the names of the parameters in the source. */
export function resolveArgument(
  placeholder: Placeholder,
  site: DecoratedMethod,
  refuse: (fault: string) => LockKeyError,
): ResolvedPlaceholder {
  const { name, path, text } = placeholder;
  const marked = site.lockKeyPositions.get(name);
  if (marked !== undefined) return { ...placeholder, position: marked, rest: false };
  if (POSITION.test(name)) return { ...placeholder, position: Number(name), rest: false };
  const parameters = declaredParameters(site, name);
  const position = parameters?.findIndex((parameter) => parameter.name === name) ?? -1;
  const found = parameters?.[position];
  if (found === undefined) throw refuse(`has ${text}, ${whyUnknown(parameters)} ${cure(name)}`);
  if (found.rest && path.length === 0) {
    throw refuse(`has ${text}, which is a list. Take one of it, as <${name}.0>, or use a function as key.`);
  }
  return { ...placeholder, position, rest: found.rest };
}

const BRACES = /\{([^{}]*)\}/g;

/** `{tag}` is for clusters of Redis, but with the name of a parameter it was meant to be a placeholder. */
export function assertNoBracedParameters(
  literals: readonly string[],
  site: DecoratedMethod,
  refuse: (fault: string) => LockKeyError,
): void {
  for (const [text, content = ''] of literals.flatMap((literal) => [...literal.matchAll(BRACES)])) {
    const [name = ''] = content.split('.');
    const isParameter = declaredParameters(site, name)?.some((parameter) => parameter.name === name) ?? false;
    if (isParameter || site.lockKeyPositions.has(name)) {
      throw refuse(`has ${text}, which stands for itself. Write <${content}> for the value of the parameter.`);
    }
  }
}

/**
 * Parameters as the user wrote them. The method's own source has them, unless a decorator below put a function of its
 * own in its place; then the source of the class still does.
 */
function declaredParameters(site: DecoratedMethod, name: string): readonly Parameter[] | undefined {
  const own = sourceOf(site.method);
  const whole = sourceOf(getDeclaringClass(site));
  const parameters = readParameters(tokenize(own) ?? []);
  if (whole.includes(own) && parameters?.some((parameter) => parameter.name === name)) return parameters;
  return findMemberParameters(tokenize(whole) ?? [], site.property, isStatic(site)) ?? parameters;
}

function sourceOf(value: unknown): string {
  // Not value.toString(): a class may have a static method of that name.
  return typeof value === 'function' ? Function.prototype.toString.call(value) : '';
}

function whyUnknown(parameters: readonly Parameter[] | undefined): string {
  if (parameters === undefined) return 'but the names of the parameters cannot be read from the source.';
  const names = parameters.map(({ name, rest }) => (rest ? '...' : '') + (name ?? '{}'));
  return `but the parameters are (${names.join(', ')}).`;
}

function cure(name: string): string {
  return `Mark the parameter with @LockKey('${name}'), write its position, as <0>, or use a function as key.`;
}
