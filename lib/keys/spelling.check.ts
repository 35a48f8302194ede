import { checkUuidCase, describeSpelling } from '../core/keys/part.validator.js';
import type { ResolvedPlaceholder } from './argument.resolver.js';
import { type DecoratedMethod, getMethodName } from './decorated-method.js';

/**
 * Returns a warning if an ID has several spellings. The key stays as it is, because all processes must agree
 * on it, whichever version they run.
 *
 * The check finds an upper-case UUID, and a string in a `number` parameter. It does not see the types of properties, or
 * keys that are plain strings.
 *
 * @param part The placeholder's value as text.
 */
export function checkSpelling(
  part: string,
  args: readonly unknown[],
  { text, position, path }: ResolvedPlaceholder,
  decorated: DecoratedMethod,
): string | undefined {
  if (path.length === 0 && typeof args[position] === 'string' && decorated.parameterTypes?.[position] === Number) {
    return describeSpelling(
      getMethodName(decorated),
      `${text} is declared as a number, but received a string`,
      'Convert it first, for example with ParseIntPipe.',
    );
  }

  return checkUuidCase(part, text, () => getMethodName(decorated));
}
