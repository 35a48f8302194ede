import { setMaxListeners } from 'node:events';
import { sleep } from '../../../core/util/retry.js';
import { systemClock } from '../../../core/util/clock.js';
import { Connection, type ConnectionSettings, type FoundNode } from '../client/connection.js';
import { Heartbeat } from './heartbeat.js';
import { SessionDeadline } from './session-deadline.js';
import { CODES, type Server, type SessionIdentity } from '../client/raw-client.js';
import { isConnectionLoss, KeeperError } from '../client/keeper-error.js';
import { ServerRotation } from './server-rotation.js';
import { ConnectionWaiters } from './connection-waiters.js';
import { sessionClosedError, sessionExpiredError, unreachableError, toLockError } from '../client/zookeeper.errors.js';

export interface SessionSettings extends Omit<ConnectionSettings, 'server' | 'onWritten' | 'onEnded'> {
  readonly servers: readonly Server[];
  /** Path of the node below which everything of ours stands. */
  readonly root: string;
  readonly onWarning: (message: string) => void;
}

/** Receives the events of a session. Implemented by holds, which last as long as their session. */
export interface SessionListener {
  /** A heartbeat was answered. */
  onHeartbeat(connection: Connection): void;
  /** The connection was lost. The session may have expired, which the next heartbeat will show. */
  onConnectionLoss(why: KeeperError): void;
  onSessionEnd(): void;
}

/** Runs work in the async context of whoever opened the store. */
export type ContextRunner = <T>(work: () => T) => T;

/** How long to wait for a connection before saying that there is none. */
const CONNECT_MS = 1_000;
/** Who has a session has no time to lose with a server that does not answer. */
const HANDSHAKE_MS = { first: 500, shortest: 100, longest: 1_000 };
/** Within its time-out. Every other one is a quarter of it after, and not a moment less: see ProofOfLife. */
const BEATS = 8;
const TIMERS_TOO_EARLY_MS = 1;

/**
 * One session with the ensemble, over as many connections as it takes. What proves that it lives is an answered *write*:
 * a server that was cut off from its leader answers reads and pings, while the leader lets the session expire. Two thirds
 * of the session's time-out after the last one was sent, the session is given up: before the leader can.
 */
export class Session {
  /** A listener may remove itself when it is called, so every notification iterates over a copy. */
  readonly listeners = new Set<SessionListener>();
  /** Paths of released nodes that stay for a minimum hold time. */
  readonly keptNodes = new Set<string>();
  /** Released nodes whose deletion is in flight, by path. */
  readonly deletions = new Map<string, Promise<boolean>>();
  readonly #settings: SessionSettings;
  readonly #over = new AbortController();
  readonly #rotation: ServerRotation;
  readonly #heartbeat: Heartbeat;
  readonly #proof: SessionDeadline;
  readonly #beats = new CoalescingRunner(async () => {
    await this.#beatOn(await this.getConnection());
  });
  readonly #waiting = new ConnectionWaiters<Connection>();
  #identity: SessionIdentity | undefined;
  /** Open, and proven by a write. */
  #connection: Connection | undefined;
  #connecting: Connection | undefined;
  #isConnecting = false;
  #isClosed = false;
  #timer: NodeJS.Timeout | undefined;
  #trouble: unknown;

  /** @param outside runs what is done for all in nobody's async context */
  constructor(
    settings: SessionSettings,
    private readonly outside: ContextRunner,
  ) {
    this.#settings = settings;
    this.#proof = new SessionDeadline(settings.sessionMs);
    this.#rotation = new ServerRotation(settings.servers);
    this.#heartbeat = new Heartbeat(settings.root);
    // One for every place that is kept.
    setMaxListeners(0, this.endSignal);
  }

  get identity(): SessionIdentity | undefined {
    return this.#identity;
  }

  /** Aborted when it has ended, by whatever. */
  get endSignal(): AbortSignal {
    return this.#over.signal;
  }

  /** Also when nothing has told it so: after a pause of the process its timers come late. */
  get hasEnded(): boolean {
    if (this.#identity && this.deadline <= systemClock.mono()) this.#watchOver();
    return this.endSignal.aborted;
  }

  /** Whether a node goes with it. */
  owns(node: FoundNode): boolean {
    return this.#identity?.id.equals(node.ephemeralOwner) ?? false;
  }

  /** Whether it has not ended by itself. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** When it is given up unless it is proven before, in monotonic ms. */
  get deadline(): number {
    return this.#proof.deadline;
  }

  /** What was agreed with the server, in ms. */
  get sessionMs(): number {
    return this.#proof.sessionMs;
  }

  /** How long it is relied on after a proof of life, in ms. */
  get validityMs(): number {
    return this.#proof.validityMs;
  }

  /**
   * A connection on which the session has been proven.
   *
   * @throws LockBackendError when there is none in time, or the session has ended
   */
  getConnection(withinMs = CONNECT_MS): Promise<Connection> {
    if (this.hasEnded) return Promise.reject(this.endSignal.reason as Error);
    if (this.#connection) return Promise.resolve(this.#connection);
    const waiting = this.#waiting.wait(withinMs, () => unreachableError(this.#trouble));
    void this.outside(() => this.#connect());
    return waiting;
  }

  /** Proves that the session lives, by a write that is sent after the call. */
  async sendHeartbeat(): Promise<void> {
    try {
      await this.#beats.start();
    } catch (error) {
      throw this.endSignal.aborted ? this.endSignal.reason : toLockError(error);
    }
  }

  /** Ends it at the server too, if that one can be told at once. @returns whether it was told */
  async close(withinMs: number): Promise<boolean> {
    this.#isClosed = true;
    const connection = this.#connection;
    if (!connection) {
      this.#end(sessionClosedError());
      return this.#identity === undefined;
    }
    const told = connection.closeSession(withinMs).then(
      () => true,
      () => false,
    );
    this.#connection = undefined;
    this.#end(sessionClosedError());
    return await told;
  }

  /** Leaves it to the server to end it, in its own time. */
  disconnect(): void {
    this.#isClosed = true;
    this.#end(sessionClosedError());
  }

  async #connect(): Promise<void> {
    if (this.#isConnecting) return;
    this.#isConnecting = true;
    while (this.#isWanted()) {
      await sleep(this.#rotation.delayMs, { signal: this.endSignal, keepAlive: true });
      try {
        if (this.#isWanted()) await this.#attach(this.#rotation.next());
      } catch (error) {
        this.#failed(error);
      }
    }
    this.#isConnecting = false;
  }

  /** Whether there ought to be a connection, and is none. */
  #isWanted(): boolean {
    return !this.endSignal.aborted && !this.#connection && (this.#identity !== undefined || this.#waiting.size > 0);
  }

  async #attach(server: Server): Promise<void> {
    const connection: Connection = new Connection(
      {
        ...this.#settings,
        server,
        onWriteConfirmed: (sent) => this.#proof.recordWrite(sent),
        onEnded: (why) => this.#cut(connection, why),
      },
      this.#identity,
    );
    this.#connecting = connection;
    const sent = systemClock.mono();
    await connection.waitUntilOpen(this.#handshakeMs);
    this.#agree(connection, sent);
    await this.#beatOn(connection);
    if (!connection.isOpen) return;
    this.#rotation.resetBackoff();
    this.#connecting = undefined;
    this.#connection = connection;
    this.#waiting.resolve(connection);
  }

  get #handshakeMs(): number {
    const shortest = this.#identity ? HANDSHAKE_MS.shortest : HANDSHAKE_MS.first;
    return Math.min(Math.max(this.sessionMs / 10, shortest), HANDSHAKE_MS.longest);
  }

  /** On how long the session is. Each server has bounds of its own. */
  #agree(connection: Connection, sent: number): void {
    const before = this.sessionMs;
    this.#identity ??= connection.identity;
    this.#proof.recordHandshake(sent, connection.sessionMs);
    this.#watchOver();
    if (this.sessionMs === before) return;
    const given = `${String(this.sessionMs)} ms instead of ${String(before)} ms`;
    this.#settings.onWarning(
      `ZooKeeper gave a session of ${given}: its minSessionTimeout and maxSessionTimeout bound it.`,
    );
  }

  async #beatOn(connection: Connection): Promise<void> {
    await this.#heartbeat.send(connection, this.sessionMs / 6);
    for (const listener of [...this.listeners]) listener.onHeartbeat(connection);
  }

  /** Beats, and looks whether it is over. */
  readonly #watchOver = (): void => {
    clearTimeout(this.#timer);
    if (this.endSignal.aborted) return;
    const left = this.deadline - systemClock.mono();
    if (left <= 0) {
      this.#end(sessionExpiredError(this.#trouble));
      return;
    }
    if (this.#connection) this.sendHeartbeat().catch(() => undefined);
    const inMs = Math.min(this.sessionMs / BEATS + TIMERS_TOO_EARLY_MS, left);
    this.#timer = setTimeout(this.#watchOver, inMs).unref();
  };

  #cut(connection: Connection, why: KeeperError): void {
    this.#trouble = why;
    if (this.endSignal.aborted) return;
    if (why.code === CODES.sessionExpired) {
      this.#end(sessionExpiredError(why));
      return;
    }
    if (this.#connection !== connection) return;
    this.#connection = undefined;
    for (const listener of [...this.listeners]) listener.onConnectionLoss(why);
    void this.#connect();
  }

  /** Whoever waits for a connection, and not as long as it takes, hears at once of what waiting does not mend. */
  #failed(error: unknown): void {
    this.#connecting?.end(
      new KeeperError(CODES.connectionLoss, 'The session could not be taken up on this connection.'),
    );
    this.#trouble = error;
    if (isConnectionLoss(error)) return;
    this.#waiting.rejectTimedWaiters(toLockError(error));
  }

  #end(why: Error): void {
    if (this.endSignal.aborted) return;
    clearTimeout(this.#timer);
    this.outside(() => {
      this.#over.abort(why);
      const gone = new KeeperError(CODES.sessionExpired, 'The session has ended.', why);
      for (const connection of [this.#connection, this.#connecting]) connection?.end(gone);
      this.#connection = undefined;
      this.#waiting.reject(why);
      const listeners = [...this.listeners];
      this.listeners.clear();
      for (const listener of listeners) listener.onSessionEnd();
    });
  }
}

/** Runs a task on demand, never concurrently. All calls that arrive during one run share the next run. */
export class CoalescingRunner {
  #current: Promise<unknown> = Promise.resolve();
  #next: Promise<void> | undefined;

  constructor(private readonly run: () => Promise<void>) {}

  /** @returns a run that begins after this call */
  start(): Promise<void> {
    return (this.#next ??= this.#current.then(() => {
      this.#next = undefined;
      const run = this.run();
      this.#current = run.catch(() => undefined);
      return run;
    }));
  }
}
