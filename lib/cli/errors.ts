import { isLockError, LockBackendError, LockOptionsError } from '../core/contract/errors.js';
import { EXIT } from './exit-codes.js';

/** A failure whose message is already written for the command line. */
export class CliError extends Error {
  constructor(
    message: string,
    readonly exitCode: number = EXIT.usage,
  ) {
    super(message);
  }
}

/** Returns the message and the exit code for any error. The message contains no credentials. */
export function describeError(error: unknown): { message: string; exitCode: number } {
  const { message, exitCode } = toCliError(error);
  // The argument parser quotes a mistyped option, which may be a whole URL.
  return { message: message.replaceAll(/:\/\/\S*:\S*@/g, '://***@'), exitCode };
}

function toCliError(error: unknown): CliError {
  if (error instanceof CliError) return error;
  if (error instanceof LockBackendError) return new CliError(describeBackendError(error), EXIT.unavailable);
  if (error instanceof LockOptionsError) return new CliError(renameOption(error));
  if (isLockError(error)) return new CliError(error.message);
  return new CliError(`Unexpected error: ${String(error)}`, EXIT.internal);
}

function describeBackendError({ message, cause, unprepared }: LockBackendError): string {
  if (unprepared) return `${message} \`nestjs-locked schema\` prints the statements.`;
  const reason = cause instanceof Error ? cause.message : '';
  return message.includes(reason) ? message : `${message} (${reason})`;
}

/** The library calls the URL `backend` or `url`, depending on where it is validated. */
function renameOption({ message, option }: LockOptionsError): string {
  return ['backend', 'url'].includes(option) ? message.replace(`Option \`${option}\``, 'The backend URL') : message;
}
