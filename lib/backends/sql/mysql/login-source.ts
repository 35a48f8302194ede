// mysql2 needs the login before it connects, so during an outage every retry would call the `credentials` function.
// Instead, if an attempt finds the server unavailable, its login is kept as a spare for the attempts that follow
// shortly. If the server refuses such a login, the attempt is repeated at once with a new one, so reuse never fails a
// statement after a rotation.
//
// No attempt is postponed, because a pause would hold up the renewals when the server returns.

import type { GetCredentials } from '../../../core/backend/credentials.js';
import { LockBackendError } from '../../../core/contract/errors.js';
import { systemClock } from '../../../core/time/clock.js';
import { diagnoseMysql } from '../../../sql-common/mysql.diagnosis.js';
import type { DriverOptions } from '../pool/server.js';

/** How long a spare login is used, counted from the return of the `credentials` function. */
const REUSE_MS = 200;

/** Supplies the logins of one backend. It outlives the pools, because each failed start discards one. */
export class LoginSource {
  // A `#` field, so that logging a backend does not print the password.
  #spare: { readonly login: DriverOptions; readonly until: number } | undefined;

  constructor(private readonly getCredentials: GetCredentials) {}

  /**
   * Calls the `credentials` function, and returns its result as options of mysql2.
   *
   * @throws LockBackendError if the function fails
   */
  async fetch(operationTimeoutMs: number): Promise<DriverOptions> {
    try {
      const { username, password } = await this.getCredentials(operationTimeoutMs);
      // mysql2 prefers `passwordSha1` to the password.
      return { ...(username === undefined ? {} : { user: username }), password, passwordSha1: undefined };
    } catch (error) {
      throw new LockBackendError((error as Error).message, {
        backend: 'mysql',
        outcome: 'not-applied',
        transient: true,
      });
    }
  }

  /**
   * Runs a connection attempt with a login.
   *
   * @throws LockBackendError if the function fails. The error of the attempt is rethrown unchanged
   */
  async connect<T>(operationTimeoutMs: number, attempt: (login: DriverOptions) => Promise<T>): Promise<T> {
    if (this.#spare && systemClock.mono() < this.#spare.until) {
      try {
        return await attempt(this.#spare.login);
      } catch (error) {
        if (isUnavailable(error)) throw error;
        this.#spare = undefined;
      }
    }

    const login = await this.fetch(operationTimeoutMs);
    const spare = { login, until: systemClock.mono() + REUSE_MS };
    // The outage probably continues, so the other attempts need not see this one fail first.
    if (this.#spare) this.#spare = spare;

    try {
      const result = await attempt(login);
      this.#spare = undefined;
      return result;
    } catch (error) {
      this.#spare = isUnavailable(error) ? spare : undefined;
      throw error;
    }
  }
}

function isUnavailable(error: unknown): boolean {
  return diagnoseMysql(error).kind === 'connection';
}
