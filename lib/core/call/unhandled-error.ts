// A call that nobody awaits has nobody to catch its error, and Node ends the process for an unhandled rejection. The
// rejected promise may be one of the application, so only a listener on the process can tell that this has happened.

import { warn } from '../warnings/warn.js';
import type { WarningId } from '../warnings/warning-catalogue.js';

const EVENT = 'unhandledRejection';
/** Limits the search for a registered error, because causes can form a cycle. */
const MAX_CAUSES = 5;

interface Warning {
  readonly id: WarningId;
  readonly message: string;
  /** Whether the error may have ended the work of a script, which must then not report success. */
  readonly mayHaveEndedScript?: () => boolean;
}

/** `fatal` stands for an error that is left to Node, whatever its causes are. */
const registered = new WeakMap<object, Warning | 'fatal'>();

/** Turns `error` into a warning if nobody handles it, unless the application listens for unhandled rejections itself. */
export function warnIfUnhandled<E extends Error>(error: E, warning: Warning): E {
  registered.set(error, warning);
  // Vitest reports no rejection at all if it finds a second listener.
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

  // This listener has made Node take another error as handled. Node now gets it again, and acts as its flags say.
  process.off(EVENT, onUnhandledRejection);
  // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- passes on whatever was thrown
  if (process.listenerCount(EVENT) === 0) void Promise.reject(reason);
}
