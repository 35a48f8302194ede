import { type ArgumentsHost, Catch, type ExceptionFilter } from '@nestjs/common';
import type { LockError } from '../../core/contract/errors.js';
import { replyWithLockError } from './lock-error-reply.js';
import { LocalNonHttpLockError, NonHttpLockError } from './non-http-error.js';

/** Reports lock errors to clients on transports other than HTTP. */
@Catch(NonHttpLockError)
export class NonHttpErrorFilter implements ExceptionFilter<LockError> {
  catch(error: LockError, host: ArgumentsHost): unknown {
    return replyWithLockError(error, host);
  }
}

/**
 * The class-level variant. NestJS tries class filters before global filters, so this one only catches errors that no
 * global filter will see. The application's global filters can still handle the others.
 */
@Catch(LocalNonHttpLockError)
export class LocalNonHttpErrorFilter extends NonHttpErrorFilter {}
