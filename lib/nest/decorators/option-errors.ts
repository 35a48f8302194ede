import { LockOptionsError } from '../../core/contract/errors.js';

/**
 * Runs `validate`. If it throws a LockOptionsError, puts the decorator and its target at the start of the message, because the core
 * validates options without knowing which method they belong to.
 *
 * @param target the decorated method or class, such as `OrderService.pay`
 */
export function withDecoratorContext<T>(decorator: string, target: string, validate: () => T): T {
  try {
    return validate();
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
