import { constants } from 'node:os';
import { LockBackendError, LockOptionsError } from '../contract/errors.js';
import { TIMEOUT_SHARES } from '../contract/timeout-shares.js';
import { sleep } from '../time/retry.js';
import { withTimeout } from '../time/watchdog.js';

/** The login for one connection attempt. */
export interface Credentials {
  /** Return it always or never. Default: the user name in the URL or the connection settings. */
  readonly username?: string | undefined;
  /** A password or an access token. */
  readonly password: string;
}

/**
 * Returns the current credentials. It is called before each connection attempt, and simultaneous attempts share one
 * call, so cache a secret that is expensive to fetch. An open connection keeps its login. On MySQL, the function is
 * also called after a statement is denied, and the connection is replaced if the user has changed. While MySQL is
 * unavailable, a result is reused for up to 200 ms.
 *
 * If the function throws, returns anything else, or takes more than half of `operationTimeout`, the attempt fails with
 * a transient `LockBackendError`. That error omits the function's own, which may quote a secret. A Redis cluster
 * opens several connections in a row, so its first operation must have time for several calls.
 */
export type CredentialsFunction = () => Credentials | Promise<Credentials>;

/** Calls the user's function. Rejects with an error that explains the failure, and contains no secret. */
export type GetCredentials = (operationTimeoutMs: number) => Promise<Credentials>;

/** The pause after a failure. ioredis reconnects without a delay, which would otherwise block the event loop. */
export const CREDENTIALS_RETRY_MS = 200;

/** @throws LockOptionsError if the option is not a function */
export function parseCredentials(option: unknown): GetCredentials {
  if (typeof option !== 'function') {
    throw new LockOptionsError('credentials', 'must be a function that returns { username, password }.');
  }

  let pending: Promise<Credentials> | undefined;
  return (operationTimeoutMs) => {
    const timeoutMs = Math.round(TIMEOUT_SHARES.credentials * operationTimeoutMs);
    pending ??= callInTime(option as CredentialsFunction, timeoutMs).finally(() => (pending = undefined));
    return pending;
  };
}

/** The error for a driver that lacks the internals through which the credentials reach a connection. */
export function createUnsupportedDriverError(driver: string, backend: string): LockBackendError {
  return new LockBackendError(
    `The option \`credentials\` does not work with this version of ${driver}. ` +
      `Upgrade nestjs-locked, or use a version of ${driver} that its manual lists as tested.`,
    { backend, outcome: 'not-applied' },
  );
}

function callInTime(getLogin: CredentialsFunction, timeoutMs: number): Promise<Credentials> {
  const result = call(getLogin).catch(async (error: unknown) => {
    await sleep(Math.min(CREDENTIALS_RETRY_MS, timeoutMs / 2), { keepAlive: true });
    throw error;
  });
  const onTimeout = (): never =>
    fail(`did not return within ${String(timeoutMs)} ms. Cache its result, or increase \`operationTimeout\`.`);
  return withTimeout(result, timeoutMs, { onTimeout, keepAlive: true });
}

async function call(getLogin: CredentialsFunction): Promise<Credentials> {
  let username: unknown;
  let password: unknown;
  try {
    ({ username, password } = Object(await getLogin()) as Record<string, unknown>);
  } catch (error) {
    fail(`threw ${describeThrown(error)}. Check the source of the credentials, and log the details in the function.`);
  }

  if (isText(password) && (username === undefined || isText(username))) return { username, password };
  return fail('must return { password } or { username, password }, with strings that are not empty.');
}

/** Reveals only a system error's code, because the errors of HTTP clients and parsers often quote a secret. */
function describeThrown(error: unknown): string {
  // A getter could throw another error.
  const code: unknown = Object.getOwnPropertyDescriptor(Object(error), 'code')?.value;
  return typeof code === 'string' && Object.hasOwn(constants.errno, code) ? code : 'an error';
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

function fail(problem: string): never {
  throw new Error(`The \`credentials\` function ${problem}`);
}
