import type { Hold, HoldWatcher, ReleaseRequest } from '../../../core/contract/backend.js';
import type { Connection } from '../client/connection.js';
import type { LockParent } from './parent.js';
import type { Session, SessionListener } from '../session/session.js';

/** Bits of a token that count the turns of one grant: 2^12 of them, beside the 51 bits that are left of a czxid. */
const TURN_BITS = 12n;
export const MAX_TURNS = 2 ** Number(TURN_BITS);

interface Grant {
  readonly czxid: bigint;
  readonly turns: number;
  readonly permits: number | undefined;
}

/** A key that the session of this process holds, by a node that lives as long as the session. */
export class ZookeeperHold implements Hold, SessionListener {
  readonly first: bigint;
  readonly count: number;
  readonly permits: number | undefined;
  readonly grantedMs: number;
  readonly admits?: () => Promise<boolean>;
  isLost = false;
  #watcher: HoldWatcher | undefined;
  #watchedOn: Connection | undefined;
  #released: Promise<boolean> | undefined;

  constructor(
    private readonly session: Session,
    private readonly parent: LockParent,
    private readonly path: string,
    { czxid, turns, permits }: Grant,
    /** Told when it holds nothing any more. */
    private readonly onEnd: () => void,
  ) {
    this.first = czxid << TURN_BITS;
    this.count = turns;
    this.permits = permits;
    this.grantedMs = session.validityMs;
    if (parent.names.parsePermits(path) === Infinity)
      this.admits = async () => parent.admits(await session.getConnection(), path);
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
        return released;
      },
      (error: unknown) => {
        this.#released = undefined;
        throw error;
      },
    ));
  }

  /** One that lasts is watched: somebody may delete its node, and it would be the only one not to know. */
  onHeartbeat(connection: Connection): void {
    if (this.#watchedOn === connection) return;
    this.#watchedOn = connection;
    connection.watchDeletion(this.path, (trouble) => {
      // By ourselves, mostly.
      if (!trouble && !this.#released) this.#end('taken');
    });
  }

  onConnectionLoss(why: unknown): void {
    this.#watcher?.suspected(why);
  }

  onSessionEnd(): void {
    this.#end('session');
  }

  async #release(keepMs: number | undefined): Promise<boolean> {
    this.#leave();
    if (this.session.endSignal.aborted) return false;
    if (keepMs === undefined || keepMs <= 0) return await this.parent.dequeue(this.session, this.path);
    this.parent.dequeueLater(this.session, this.path, keepMs);
    return true;
  }

  #end(reason: 'session' | 'taken'): void {
    this.#leave();
    this.isLost = true;
    this.#watcher?.ended(reason);
  }

  #leave(): void {
    this.session.listeners.delete(this);
    this.onEnd();
  }
}
