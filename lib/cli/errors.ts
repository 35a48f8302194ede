import { isLockError, LockBackendError, LockOptionsError } from '../core/contract/errors.js';
import { EXIT } from './exit-codes.js';

/** The end of a refusal of `strict`, which names an option of the library. */
const HOW_TO_ALLOW = /`strict: \{ allow: \['([\w-]+)'\] \}` to .*$/;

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
  if (isLockError(error)) return new CliError(error.message.replace(HOW_TO_ALLOW, '--allow $1.'));
  return new CliError(`Unexpected error: ${String(error)}`, EXIT.internal);
}

function describeBackendError({ message, cause, unprepared }: LockBackendError): string {
  if (unprepared) return `${message} \`nestjs-locked schema\` prints the statements.`;
  const reason = cause instanceof Error ? cause.message : '';
  return message.includes(reason) ? message : `${message} (${reason})`;
}

function renameOption({ message, option }: LockOptionsError): string {
  if (option === 'strict.allow') return message.replace(`Option \`${option}\``, '--allow');
  // The library calls the URL `backend` or `url`, depending on where it is validated.
  return ['backend', 'url'].includes(option) ? message.replace(`Option \`${option}\``, 'The backend URL') : message;
}
