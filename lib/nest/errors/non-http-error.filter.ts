import { type ArgumentsHost, Catch, type ExceptionFilter } from '@nestjs/common';
import type { LockError } from '../../core/contract/errors.js';
import { replyWithLockError } from './lock-error-reply.js';
import { LocalNonHttpLockError, NonHttpLockError } from './non-http-error.js';

/** Answers whoever did not call over HTTP. */
@Catch(NonHttpLockError)
export class NonHttpErrorFilter implements ExceptionFilter<LockError> {
  catch(error: LockError, host: ArgumentsHost): unknown {
    return replyWithLockError(error, host);
  }
}

/** For all handlers of a class: NestJS asks it before the global filters, which may want to answer themselves. */
@Catch(LocalNonHttpLockError)
export class LocalNonHttpErrorFilter extends NonHttpErrorFilter {}
