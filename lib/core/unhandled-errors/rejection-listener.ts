/*
 * A call that nobody awaits has nobody to catch its error, and Node ends the process for an unhandled rejection. That would
 * be too harsh where this package has refused the call, because the refusal has already kept the data safe. This folder
 * "tolerates" those errors: they are thrown as usual, but become a warning if nobody handles them.
 *
 * | the error of                                   | is tolerated by                | and sets the exit code to 1 |
 * | ---------------------------------------------- | ------------------------------ | --------------------------- |
 * | a nested call that has waited for its holder   | `tolerateFailedCall`           | if a lost holder has ended  |
 * | a nested call whose holder has given up        | `tolerateFailedCall`           | no                          |
 * | an `emitAsync()` that has stopped waiting      | `tolerateFailedCall`           | yes                         |
 * | a refusal in a fenced transaction              | `toTaskRefusal`                | no                          |
 * | a query whose transaction has failed or ended  | `tolerateTaskError`            | no                          |
 * | a lock or a `once()` inside a transaction      | `tolerateRefusalInTransaction` | outside fenced transactions |
 *
 * In the first two rows, the holder is the code that has the lock and has made the call (see `holder-wait.ts`). It has "given
 * up" if it has thrown while the call was waiting for it (see `failed-holder.ts`). The exit code is set where the error may
 * have ended the main function of a script, which would otherwise exit with 0.
 *
 * The rejected promise may be one of the application, so only a listener on the process can tell that nobody has handled it.
 * This file has that listener. It leaves every other error to Node.
 */

import { warn } from '../warnings/warn.js';
import type { WarningId } from '../warnings/warning-catalogue.js';

const EVENT = 'unhandledRejection';
/** Limits the search for a registered error, because causes can form a cycle. */
const MAX_CAUSES = 5;

interface Warning {
  readonly id: WarningId;
  readonly message: string;
  /** Whether the error may have ended the work of a script, which must then not report success. */
  readonly mayHaveEndedScript?: (() => boolean) | undefined;
}

/** `fatal` stands for an error that is left to Node, whatever its causes are. */
const registered = new WeakMap<object, Warning | 'fatal'>();

/** Turns `error` into a warning if nobody handles it, unless the application listens for unhandled rejections itself. */
export function warnIfUnhandled<E extends Error>(error: E, warning: Warning): E {
  registered.set(error, warning);
  // An existing listener is either this one, or one that must stay in charge. Vitest, for example, reports no rejection at all
  // if it finds a second listener beside its own.
  if (process.listenerCount(EVENT) === 0) process.on(EVENT, onUnhandledRejection);
  return error;
}

/** Undoes {@link warnIfUnhandled} for `error`, but not for the errors that it wraps. */
export function failIfUnhandled(error: object): void {
  registered.set(error, 'fatal');
}

/** Returns the error, among `reason` and its causes, that would become a warning. */
export function findWarningError(reason: unknown): object | undefined {
  let error = reason;

  for (let depth = 0; depth <= MAX_CAUSES && typeof error === 'object' && error !== null; depth++) {
    const entry = registered.get(error);
    if (entry) return entry === 'fatal' ? undefined : error;
    // Database clients wrap the error of a query. Sequelize calls its cause `original`.
    const { cause, original } = error as { readonly cause?: unknown; readonly original?: unknown };
    error = cause ?? original;
  }

  return undefined;
}

function onUnhandledRejection(reason: unknown): void {
  const error = findWarningError(reason);

  if (error) {
    const { id, message, mayHaveEndedScript } = registered.get(error) as Warning;
    warn(id, message);
    if (mayHaveEndedScript?.()) process.exitCode ??= 1;
    return;
  }

  // This error is not tolerated, but Node counts it as handled because a listener exists. So the listener removes itself, and
  // rejects again. Node then acts as its flags say. If the process survives, the next `warnIfUnhandled()` listens again.
  process.off(EVENT, onUnhandledRejection);
  // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- passes on whatever was thrown
  if (process.listenerCount(EVENT) === 0) void Promise.reject(reason);
}
