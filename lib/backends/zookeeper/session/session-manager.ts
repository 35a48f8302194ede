import { AsyncLocalStorage } from 'node:async_hooks';
import { sleep } from '../../../core/util/retry.js';
import { systemClock } from '../../../core/util/clock.js';
import { Connection } from '../client/connection.js';
import { CODES, type SessionIdentity } from '../client/raw-client.js';
import { isKeeperError, KeeperError } from '../client/keeper-error.js';
import { ServerRotation } from './server-rotation.js';
import { type ContextRunner, Session, type SessionSettings } from './session.js';

/** For what a closing process may still be kept. */
const CLOSE_MS = 1_500;
const HANDSHAKE_MS = 500;
/** Share of a session's length: as much as the servers wait for it after it was given up. To take it up is a sign of life. */
const CLOSED_WITHIN = 1 / 3;

/** One session at a time, a new one when the last has ended. */
export class SessionManager {
  readonly #settings: SessionSettings;
  /** What is done for all is not part of the request that happens to begin it. */
  readonly #outside: ContextRunner = AsyncLocalStorage.snapshot();
  #present: Session | undefined;
  readonly #closings = new Map<Promise<void>, AbortController>();

  constructor(settings: SessionSettings) {
    this.#settings = settings;
  }

  get current(): Session {
    if (this.#present && !this.#present.hasEnded) return this.#present;
    const session = (this.#present = new Session(this.#settings, this.#outside));
    session.endSignal.addEventListener('abort', () => {
      if (this.#present !== session) return;
      this.#present = undefined;
      this.#closeAtServers(session, session.sessionMs * CLOSED_WITHIN);
    });
    return session;
  }

  /** The one to go on in after one that has ended of itself. */
  getSuccessor(session: Session): Session | undefined {
    return session.hasEnded && !session.isClosed ? this.current : undefined;
  }

  /** What is to be kept stays until the server ends the session. */
  async close(): Promise<void> {
    const session = this.#present;
    this.#present = undefined;
    const until = systemClock.mono() + CLOSE_MS;
    if (session && session.keptNodes.size > 0) session.disconnect();
    else if (session && !(await session.close(CLOSE_MS / 2))) this.#closeAtServers(session, until - systemClock.mono());
    const giveUp = setTimeout(() => {
      for (const closing of this.#closings.values()) closing.abort();
    }, until - systemClock.mono());
    await Promise.all(this.#closings.keys());
    clearTimeout(giveUp);
  }

  /** A session that was given up may live on at the servers, and keep from others what it held: they are told. */
  #closeAtServers({ identity }: Session, withinMs: number): void {
    if (!identity) return;
    const giveUp = new AbortController();
    const closing = this.#tellOneServer(identity, systemClock.mono() + withinMs, giveUp.signal);
    this.#closings.set(closing, giveUp);
    void closing.finally(() => this.#closings.delete(closing));
  }

  async #tellOneServer(identity: SessionIdentity, until: number, signal: AbortSignal): Promise<void> {
    const rotation = new ServerRotation(this.#settings.servers);
    while (systemClock.mono() < until) {
      await sleep(rotation.delayMs, { signal });
      if (signal.aborted) return;
      const connection = new Connection({ ...this.#settings, server: rotation.next() }, identity);
      const stop = (): void => connection.end(new KeeperError(CODES.connectionLoss, 'The store was closed.'));
      signal.addEventListener('abort', stop);
      try {
        await connection.waitUntilOpen(HANDSHAKE_MS);
        await connection.closeSession(HANDSHAKE_MS);
        return;
      } catch (error) {
        if (isKeeperError(error, 'sessionExpired')) return;
      } finally {
        signal.removeEventListener('abort', stop);
        stop();
      }
    }
  }
}
