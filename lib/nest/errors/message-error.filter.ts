import { type ArgumentsHost, Catch, type ExceptionFilter } from '@nestjs/common';
import type { LockError } from '../../core/contract/errors.js';
import { replyWith } from './lock-error-reply.js';
import { LocalMessageError, MessageError } from './message-error.js';

/** Answers whoever did not call over HTTP. */
@Catch(MessageError)
export class MessageErrorFilter implements ExceptionFilter<LockError> {
  catch(error: LockError, host: ArgumentsHost): unknown {
    return replyWith(error, host);
  }
}

/** For all handlers of a class: NestJS asks it before the global filters, which may want to answer themselves. */
@Catch(LocalMessageError)
export class LocalMessageErrorFilter extends MessageErrorFilter {}
