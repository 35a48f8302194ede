import { LockKeyError } from '../core/contract/errors.js';
import { assertNoBracedParameters, resolveArgument } from './argument.resolver.js';
import { type DecoratedMethod, getMethodName } from './decorated-method.js';
import { createPartEncoder } from './part.encoder.js';
import { readPart } from './part.reader.js';
import { parseTemplate } from './template.parser.js';

/** A key template whose placeholders were found among the parameters of its method. */
export interface CompiledKey {
  /** The template as it was written: the label for telemetry, where keys would be without bound. */
  readonly template: string;
  /**
   * The key for one call. Length and form of the whole are the core's to check.
   *
   * @throws LockKeyError when a part is no non-empty string, finite number, bigint or boolean; LockUsageError when no client
   *   can have sent it
   */
  resolve(args: readonly unknown[]): string;
}

/**
 * Compiles a key template such as `order:<id>`, `order:<dto.orderId>` or `order:<0.orderId>`, once, when the class is
 * defined. Values are escaped, so that different values never give the same key.
 *
 * @throws LockKeyError when the template is malformed or a placeholder belongs to no parameter; the message has the cure
 */
export function compileKey(template: string, site: DecoratedMethod): CompiledKey {
  const method = getMethodName(site);
  const refuse = (fault: string): LockKeyError =>
    new LockKeyError(`Key template ${JSON.stringify(template)} of ${method} ${fault}`);
  const { literals, placeholders } = parseTemplate(template, refuse);
  // Beside a placeholder, `{from}` is on purpose: it chooses the slot in a Redis cluster.
  if (placeholders.length === 0) assertNoBracedParameters(literals, site, refuse);
  const encode = createPartEncoder(literals, refuse);
  const args = placeholders.map((placeholder) => resolveArgument(placeholder, site, refuse));
  return {
    template,
    resolve: (values) =>
      literals.reduce((key, literal, index) => {
        const argument = args[index - 1];
        return key + (argument === undefined ? '' : encode(readPart(values, argument, method))) + literal;
      }, ''),
  };
}
