import { captureContext } from '../../../core/async-context/root-context.js';
import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import { sleep } from '../../../core/time/retry.js';
import { systemClock } from '../../../core/time/clock.js';
import { startWatchdog } from '../../../core/time/watchdog.js';
import { Connection } from '../client/connection.js';
import { CODES, type SessionIdentity } from '../client/raw-client.js';
import { isKeeperError, KeeperError } from '../client/keeper-error.js';
import { TLS_HANDSHAKE_FACTOR } from './handshake-timeout.js';
import { ServerRotation } from './server-rotation.js';
import { type ContextRunner, Session, type SessionSettings } from './session.js';

/** How long `close()` may delay the shutdown of the process. */
const CLOSE_TIMEOUT_MS = 1_500;
const REQUEST_TIMEOUT_MS = 500;
/**
 * How long to try to close a session that was given up, as a fraction of its timeout. The servers expire it after that
 * anyway, and reconnecting would extend it.
 */
const CLOSE_WINDOW_FRACTION = 1 / 3;

/** Provides the backend's current session, and starts a new session on demand after the previous one has ended. */
export class SessionManager {
  /** The operation timeout, in ms. A change applies to the sessions that start afterwards. */
  timeoutMs = OPERATION_TIMEOUT_MS;
  readonly #settings: SessionSettings;
  /** A session serves all callers, so it must not inherit the async context of the request that happens to start it. */
  readonly #runInBackendContext: ContextRunner = captureContext();
  #current: Session | undefined;
  readonly #pendingCloses = new Map<Promise<void>, AbortController>();

  constructor(settings: SessionSettings) {
    this.#settings = settings;
  }

  get current(): Session {
    if (this.#current && !this.#current.hasEnded) return this.#current;
    const session = (this.#current = new Session(this.#settings, this.#runInBackendContext, this.timeoutMs));
    session.endSignal.addEventListener('abort', () => {
      if (this.#current !== session) return;
      this.#current = undefined;
      this.#closeOnServers(session, session.sessionMs * CLOSE_WINDOW_FRACTION);
    });
    return session;
  }

  /**
   * Returns the session to continue in if `session` has expired, or `undefined` if it is still alive or was closed on
   * purpose.
   */
  getSuccessor(session: Session): Session | undefined {
    return session.hasEnded && !session.isClosed ? this.current : undefined;
  }

  /**
   * Closes the session. If it has znodes that are kept for a minimum hold time, only disconnects, so that they stay
   * until it expires.
   */
  async close(): Promise<void> {
    const session = this.#current;
    this.#current = undefined;
    const deadline = systemClock.mono() + CLOSE_TIMEOUT_MS;

    if (session && session.keptNodes.size > 0) session.disconnect();
    else if (session && !(await session.close(CLOSE_TIMEOUT_MS / 2))) {
      this.#closeOnServers(session, deadline - systemClock.mono());
    }

    const abortCloses = (): void => {
      for (const closing of this.#pendingCloses.values()) closing.abort();
    };

    const cancelTimeout = startWatchdog(deadline - systemClock.mono(), abortCloses, true);
    await Promise.all(this.#pendingCloses.keys());
    cancelTimeout();
  }

  /**
   * Reconnects in order to close a session that this process has given up. The session may still be alive on the
   * servers and block its keys.
   */
  #closeOnServers({ identity }: Session, timeoutMs: number): void {
    if (!identity) return;
    const controller = new AbortController();
    const closing = this.#reconnectAndClose(identity, systemClock.mono() + timeoutMs, controller.signal);
    this.#pendingCloses.set(closing, controller);
    void closing.finally(() => this.#pendingCloses.delete(closing));
  }

  async #reconnectAndClose(identity: SessionIdentity, deadline: number, signal: AbortSignal): Promise<void> {
    const rotation = new ServerRotation(this.#settings.servers);

    while (systemClock.mono() < deadline) {
      await sleep(rotation.delayMs, { signal });
      if (signal.aborted) return;
      const connection = new Connection({ ...this.#settings, server: rotation.next() }, identity);
      const disconnect = (): void => connection.end(new KeeperError(CODES.connectionLoss, 'The backend was closed.'));
      signal.addEventListener('abort', disconnect);

      try {
        await connection.waitUntilOpen(REQUEST_TIMEOUT_MS * (this.#settings.getTlsOptions ? TLS_HANDSHAKE_FACTOR : 1));
        await connection.closeSession(REQUEST_TIMEOUT_MS);
        return;
      } catch (error) {
        if (isKeeperError(error, 'sessionExpired')) return;
      } finally {
        signal.removeEventListener('abort', disconnect);
        disconnect();
      }
    }
  }
}
