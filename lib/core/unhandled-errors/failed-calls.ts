/*
 * Keeps the error of a locked call that nobody awaits from ending the process:
 *
 *     await locks.using('order:7', async () => {
 *       void locks.using('order:7', sendMail); // Times out, and nobody catches that.
 *       await exportOrder(); // Takes a minute.
 *     });
 *
 * The call has not run, so a warning is enough. See `rejection-listener.ts`.
 */

import { warnIfUnhandled } from './rejection-listener.js';

interface FailedCall {
  /** The method or function that has not run, as a message names it. */
  readonly caller: string;
  /** Follows the error's own message in the warning. */
  readonly advice?: string;
  /** Whether a script may have been waiting for the call after all. It must then not report success. */
  readonly mayHaveEndedScript?: () => boolean;
}

/** Call this with the error of a nested call or an event listener that has not run, and that nobody may await. */
export function tolerateFailedCall<E extends Error>(error: E, { caller, advice, mayHaveEndedScript }: FailedCall): E {
  const problem = `Nobody has handled the error of ${caller}, which has not run. ${error.message}`;
  const message = advice ? `${problem} ${advice}` : problem;
  return warnIfUnhandled(error, { id: 'reentrancy-call-failed', message, mayHaveEndedScript });
}
