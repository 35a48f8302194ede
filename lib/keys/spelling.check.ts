import { warnOnce } from '../core/util/warn.js';
import type { ResolvedPlaceholder } from './argument.resolver.js';
import { type DecoratedMethod, getMethodName } from './decorated-method.js';

const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;

/**
 * Warns once per method about an ID that has several spellings. The key stays as it is, because all processes must agree
 * on it, whichever version they run.
 *
 * @param part The placeholder's value as text.
 */
export function checkSpelling(
  part: string,
  args: readonly unknown[],
  { text, position, path }: ResolvedPlaceholder,
  decorated: DecoratedMethod,
): void {
  if (path.length === 0 && typeof args[position] === 'string' && decorated.parameterTypes?.[position] === Number)
    warn(
      decorated,
      `${text} is declared as a number, but received a string`,
      'Convert it first, for example with ParseIntPipe.',
    );
  else if (UUID.test(part) && part !== part.toLowerCase())
    warn(
      decorated,
      `${text} is a UUID with upper-case letters`,
      'Convert it with toLowerCase() first. ParseUUIDPipe does not do that.',
    );
}

function warn(decorated: DecoratedMethod, problem: string, fix: string): void {
  const method = getMethodName(decorated);
  const risk = 'This is unsafe: another spelling of the ID can find the same row under a different lock.';
  warnOnce('KEY', `In the key of ${method}, ${problem}. ${risk} ${fix}`, `spelling in ${method}`);
}
