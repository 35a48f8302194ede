import type { Hold, HoldWatcher, ReleaseRequest } from '../../../core/contract/backend.js';
import type { Connection } from '../client/connection.js';
import type { LockParent } from './parent.js';
import type { Session, SessionListener } from '../session/session.js';

/**
 * A fencing token is the czxid of the lock's znode (the ID of the transaction that created it), followed by this many
 * bits that number the turns of the grant. That leaves 51 bits of a signed 64-bit integer for the czxid.
 */
const TURN_BITS = 12n;
export const MAX_TURNS = 2 ** Number(TURN_BITS);

export function toFirstToken(czxid: bigint): bigint {
  return czxid << TURN_BITS;
}

interface Grant {
  readonly czxid: bigint;
  readonly turns: number;
  readonly permits: number | undefined;
}

/** A lock that is held through an ephemeral znode. It needs no renewal, because it lasts as long as the session. */
export class ZookeeperHold implements Hold, SessionListener {
  readonly first: bigint;
  readonly count: number;
  readonly permits: number | undefined;
  readonly grantedMs: number;
  readonly admits?: () => Promise<boolean>;
  isLost = false;
  #watcher: HoldWatcher | undefined;
  #watchedConnection: Connection | undefined;
  #released: Promise<boolean> | undefined;

  constructor(
    private readonly session: Session,
    private readonly parent: LockParent,
    private readonly path: string,
    { czxid, turns, permits }: Grant,
    /** Called when the hold is released or lost. */
    private readonly onEnd: () => void,
  ) {
    this.first = toFirstToken(czxid);
    this.count = turns;
    this.permits = permits;
    this.grantedMs = session.validityMs;

    // Other callers in this process can only join a shared lock that has no permit limit.
    if (parent.names.parsePermits(path) === Infinity) {
      this.admits = async () => parent.admits(await session.getConnection(), path);
    }

    session.listeners.add(this);
  }

  get deadline(): number {
    return this.session.deadline;
  }

  watch(watcher: HoldWatcher): void {
    this.#watcher = watcher;
  }

  release({ keepMs }: ReleaseRequest): Promise<boolean> {
    return (this.#released ??= this.#release(keepMs).then(
      (released) => {
        this.#released = Promise.resolve(false);
        // A release stops listening to the session, which may have ended since.
        if (!released && this.session.endSignal.aborted) this.isLost = true;
        return released;
      },
      (error: unknown) => {
        this.#released = undefined;
        throw error;
      },
    ));
  }

  /**
   * Watches the hold's own znode, to notice if another client deletes it. The watch is set at the session's next
   * heartbeat, so that most short holds need none.
   */
  onHeartbeat(connection: Connection): void {
    if (this.#watchedConnection === connection) return;
    this.#watchedConnection = connection;
    connection.watchDeletion(this.path, (error) => {
      // A deletion after `release()` is expected, and is not a loss.
      if (!error && !this.#released) this.#markLost('taken');
    });
  }

  onConnectionLoss(cause: unknown): void {
    this.#watcher?.suspected(cause);
  }

  onSessionEnd(): void {
    this.#markLost('session');
  }

  async #release(keepMs: number | undefined): Promise<boolean> {
    this.#detach();
    if (this.session.endSignal.aborted) return false;
    if (keepMs === undefined || keepMs <= 0) return await this.parent.dequeue(this.session, this.path);
    this.parent.dequeueLater(this.session, this.path, keepMs);
    return true;
  }

  #markLost(reason: 'session' | 'taken'): void {
    this.#detach();
    this.isLost = true;
    this.#watcher?.ended(reason);
  }

  #detach(): void {
    this.session.listeners.delete(this);
    this.onEnd();
  }
}
