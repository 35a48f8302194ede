import { LockOptionsError } from '../../core/contract/errors.js';
import { withOwnOptions } from '../../core/contract/option-checks.js';

/** The options that each decorator handles itself. The core validates the others. */
const OWN_OPTIONS = {
  '@Locked': ['backend', 'transaction', 'batch', 'once', 'catchUp', 'preset'],
  '@UseLock': ['backend', 'preset'],
  '@Leader': ['backend', 'disabled'],
};

/**
 * Runs `validate`. If it throws a LockOptionsError, puts the decorator and its target at the start of the message, because the core
 * validates options without knowing which method they belong to.
 *
 * @param target the decorated method or class, such as `OrderService.pay`
 */
export function withDecoratorContext<T>(decorator: keyof typeof OWN_OPTIONS, target: string, validate: () => T): T {
  try {
    // A signal belongs to one call, and a decorator's options to all of them.
    return withOwnOptions(OWN_OPTIONS[decorator], ['signal'], validate);
  } catch (error) {
    if (error instanceof LockOptionsError) {
      const { message, stack } = error;
      error.message = `${decorator} on ${target}: ${message}`;
      // Node.js prints the stack of an uncaught error, and the stack has its own copy of the message.
      if (stack !== undefined) error.stack = stack.replace(message, () => error.message);
    }

    throw error;
  }
}
