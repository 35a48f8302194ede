import type { ResolvedPlaceholder } from './argument.resolver.js';
import { type DecoratedMethod, getMethodName } from './decorated-method.js';

const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;

/**
 * Returns a warning if an ID has several spellings. The key stays as it is, because all processes must agree
 * on it, whichever version they run.
 *
 * @param part The placeholder's value as text.
 */
export function checkSpelling(
  part: string,
  args: readonly unknown[],
  { text, position, path }: ResolvedPlaceholder,
  decorated: DecoratedMethod,
): string | undefined {
  if (path.length === 0 && typeof args[position] === 'string' && decorated.parameterTypes?.[position] === Number)
    return describe(
      decorated,
      `${text} is declared as a number, but received a string`,
      'Convert it first, for example with ParseIntPipe.',
    );
  if (UUID.test(part) && part !== part.toLowerCase())
    return describe(
      decorated,
      `${text} is a UUID with upper-case letters`,
      'Convert it with toLowerCase() first. ParseUUIDPipe does not do that.',
    );
  return undefined;
}

function describe(decorated: DecoratedMethod, problem: string, fix: string): string {
  const risk = 'This is unsafe: another spelling of the ID can find the same row under a different lock.';
  return `In the key of ${getMethodName(decorated)}, ${problem}. ${risk} ${fix}`;
}
