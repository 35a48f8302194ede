import type { AcquireRequest, Busy, Hold } from '../../../core/contract/backend.js';
import { systemClock } from '../../../core/util/clock.js';
import type { Connection, CreatedNode } from '../client/connection.js';
import { belongsToOwner } from './lock-node.js';
import type { LockParent } from './parent.js';
import { CancellableWait } from './cancellable-wait.js';
import { getQueuePosition } from './queue.js';
import { isConnectionLoss } from '../client/keeper-error.js';
import { deleteGuaranteed } from './guaranteed-delete.js';
import type { Session } from '../session/session.js';
import type { SessionManager } from '../session/session-manager.js';
import { toLockError } from '../client/zookeeper.errors.js';
import { MAX_TURNS, ZookeeperHold } from './zookeeper.hold.js';

const BUSY: Busy = { busy: true };

/** How long a list of the queue is relied on, in ms: in the meantime an administrator may have deleted our node. */
const LISTED_MS = 20;

/**
 * One request's way to the key: a node at the end of the queue, which waits for those in its way to be deleted, and for
 * nothing else (https://zookeeper.apache.org/doc/current/recipes.html, "Locks"). Node and list are asked for together:
 * answers come in order, so the list has the node.
 */
export class Acquisition {
  readonly result: Promise<Hold | Busy>;
  readonly #patience: CancellableWait;
  #session: Session;
  #hold: ZookeeperHold | undefined;
  #own: CreatedNode | undefined;
  /** Whether a node may be there whose name was never told. */
  #isUnsure = false;

  /** @param onEnd told when it neither waits nor holds any more */
  constructor(
    private readonly sessions: SessionManager,
    private readonly parent: LockParent,
    private readonly request: AcquireRequest,
    private readonly onEnd: () => void,
  ) {
    this.#session = sessions.current;
    this.#patience = new CancellableWait(request);
    this.result = this.#acquire().then(
      (answer) => {
        if (!this.#hold) this.#withdraw();
        return answer;
      },
      (error: unknown) => {
        this.#withdraw();
        throw this.#session.endSignal.aborted ? this.#session.endSignal.reason : toLockError(error, this.request.key);
      },
    );
  }

  /** Gives back what it has, or will have. */
  async abandon(): Promise<void> {
    this.#patience.cancel();
    await this.result.catch(() => undefined);
    await this.#hold?.release({ used: 0 });
  }

  /** With a session its nodes have gone: whoever still waits takes a new place, in the next session. */
  async #acquire(): Promise<Hold | Busy> {
    for (;;) {
      try {
        return await this.#acquireInSession();
      } catch (error) {
        const successor = this.sessions.getSuccessor(this.#session);
        if (!successor || this.#patience.isCancelled) throw error;
        this.#session = successor;
        this.#own = undefined;
        this.#isUnsure = false;
      }
    }
  }

  async #acquireInSession(): Promise<Hold | Busy> {
    let connection: Connection | undefined = await this.#session.getConnection();
    for (;;) {
      try {
        const answer = await this.#attempt(connection);
        if (answer) return answer;
      } catch (error) {
        this.#isUnsure ||= this.#own === undefined;
        if (!isConnectionLoss(error)) throw error;
        connection = await this.#patience.unlessCancelled<Connection>((resolve, reject) => {
          this.#session.getConnection(Infinity).then(resolve, reject);
        });
        if (!connection) return BUSY;
      }
    }
  }

  /** @returns nothing when the node is gone, and another has to be made */
  async #attempt(connection: Connection): Promise<Hold | Busy | undefined> {
    let children: readonly string[] | undefined;
    if (this.#isUnsure) await this.#find(connection);
    if (!this.#own) {
      const entered = await this.parent.enqueue(connection, this.request);
      this.#own = entered.own;
      children = entered.getChildren;
    }
    if (this.parent.isSequenceExhausted(nameOf(this.#own))) return await this.#renewQueue(connection, this.#own);
    const answer = await this.#queue(connection, this.#own, children);
    if (!answer) this.#own = undefined;
    return answer;
  }

  async #queue(
    connection: Connection,
    own: CreatedNode,
    listed: readonly string[] | undefined,
  ): Promise<Hold | Busy | undefined> {
    const name = nameOf(own);
    for (let children = listed; ;) {
      children ??= await this.parent.getChildren(connection);
      const listedAt = systemClock.mono();
      if (!children.includes(name)) return undefined;
      const { blockers: inTheWay, permits } = getQueuePosition(name, children, this.parent.names);
      if (inTheWay.length === 0) return this.#grant(own, permits);
      const gone = await this.#untilGone(connection, inTheWay);
      if (gone === undefined) return BUSY;
      const left: readonly string[] = children.filter((child) => child !== gone);
      const isFree = getQueuePosition(name, left, this.parent.names).blockers.length === 0;
      // Nobody can have come in before it.
      children = isFree && systemClock.mono() < listedAt + LISTED_MS ? left : undefined;
    }
  }

  /** @returns the first of them that has gone; nothing when nobody waits any more */
  async #untilGone(connection: Connection, names: readonly string[]): Promise<string | undefined> {
    const { path } = this.parent;
    const gone = await this.#patience.waitForDeletion(
      connection,
      names.map((name) => `${path}/${name}`),
    );
    return gone?.slice(path.length + 1);
  }

  /** Nobody takes another number until all who have one are gone, and the node with them. */
  async #renewQueue(connection: Connection, own: CreatedNode): Promise<Busy | undefined> {
    const isWornOut = (name: string): boolean => this.parent.isSequenceExhausted(name);
    // Its node stays as long: whoever shares the key sees it, and lets nobody join any more.
    const isOver = await this.#untilNone(connection, (name) => !isWornOut(name));
    this.#own = undefined;
    await deleteGuaranteed(this.#session, own.path);
    if (!isOver || !(await this.#untilNone(connection, isWornOut))) return BUSY;
    // Unless somebody was quicker, and stands in the next queue already.
    await this.parent.remove(connection);
    return undefined;
  }

  /** @returns `false`: nobody waits any more */
  async #untilNone(connection: Connection, ofThese: (name: string) => boolean): Promise<boolean> {
    for (;;) {
      const one = (await this.parent.getChildren(connection)).find(ofThese);
      if (one === undefined) return true;
      if ((await this.#untilGone(connection, [one])) === undefined) return false;
    }
  }

  /** The answer to a request was lost: its node bears the owner's name, if it is there. */
  async #find(connection: Connection): Promise<void> {
    const ours = (await this.parent.getChildren(connection)).filter((child) =>
      belongsToOwner(this.request.owner, child),
    );
    for (const name of this.parent.names.sortBySequence(ours).reverse()) {
      const path = `${this.parent.path}/${name}`;
      // Of a request before this one.
      if (this.#session.keptNodes.has(path) || this.#session.deletions.has(path)) continue;
      const node = await connection.stat(path);
      if (!node) continue;
      if (this.#session.owns(node)) this.#own ??= node;
      // Asked for in a session before this one, which may end at any time, and the node with it.
      else await deleteGuaranteed(this.#session, node.path);
    }
    this.#isUnsure = false;
  }

  #grant({ path, czxid }: CreatedNode, permits: number | undefined): Hold {
    // What was answered in the same breath may have been that it has ended.
    if (this.#session.hasEnded) throw this.#session.endSignal.reason;
    const turns = Math.min(this.request.turns, MAX_TURNS);
    return (this.#hold = new ZookeeperHold(this.#session, this.parent, path, { czxid, turns, permits }, this.onEnd));
  }

  /** Nothing was granted: no node of ours may stand in the way. */
  #withdraw(): void {
    this.onEnd();
    if (this.#session.endSignal.aborted) return;
    if (this.#own) void this.parent.dequeue(this.#session, this.#own.path).catch(() => undefined);
    else if (this.#isUnsure)
      void this.parent.removeOwnerNodes(this.#session, this.request.owner).catch(() => undefined);
  }
}

function nameOf({ path }: CreatedNode): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
