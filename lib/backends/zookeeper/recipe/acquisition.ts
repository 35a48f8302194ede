import type { AcquireRequest, Busy, Hold } from '../../../core/contract/backend.js';
import { systemClock } from '../../../core/time/clock.js';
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

/**
 * How long a list of children may be reused, in ms. The limit exists because an administrator may delete this request's
 * znode.
 */
const CHILDREN_MAX_AGE_MS = 20;

/**
 * One acquire request, following ZooKeeper's lock recipe (https://zookeeper.apache.org/doc/current/recipes.html,
 * "Locks").
 *
 * 1. Create an ephemeral sequential znode under the key's parent znode, and list the children in the same round trip.
 *    The server handles the requests of a connection in order, so the list includes the new znode.
 * 2. If no predecessor blocks the znode (see `getQueuePosition`), the lock is granted.
 * 3. Otherwise watch only the blocking predecessors, which avoids the herd effect. When one is deleted, repeat step 2.
 *
 * Invariants:
 * - Requests are granted in the order of their sequence numbers.
 * - A lock is only granted on a znode of the current session. After a session expiry, the request joins the end of the
 *   queue in the next session.
 * - The znode's name contains the owner ID, as in Curator's protected mode. If the reply to the create request is lost,
 *   the znode is found by that ID.
 * - A request that ends without a grant deletes its znode, so that it blocks no other request.
 *
 * docs/internals/storage-formats.md describes the znodes.
 */
export class Acquisition {
  readonly result: Promise<Hold | Busy>;
  readonly #wait: CancellableWait;
  #session: Session;
  #hold: ZookeeperHold | undefined;
  #node: CreatedNode | undefined;
  /** Whether a znode may exist whose name is unknown, because the reply to its create request never arrived. */
  #mayHaveUnknownNode = false;

  /** @param onEnd called when this request no longer waits for the lock or holds it */
  constructor(
    private readonly sessions: SessionManager,
    private readonly parent: LockParent,
    private readonly request: AcquireRequest,
    private readonly onEnd: () => void,
  ) {
    this.#session = sessions.current;
    this.#wait = new CancellableWait(request);
    this.result = this.#acquire().then(
      (outcome) => {
        if (!this.#hold) this.#leaveQueue();
        return outcome;
      },
      (error: unknown) => {
        this.#leaveQueue();
        throw this.#session.endSignal.aborted ? this.#session.endSignal.reason : toLockError(error, this.request.key);
      },
    );
  }

  /** Stops waiting, and releases the lock if it was granted or is about to be. */
  async abandon(): Promise<void> {
    this.#wait.cancel();
    await this.result.catch(() => undefined);
    await this.#hold?.release({ used: 0 });
  }

  /** A session expiry deletes the session's znodes, so a request that still waits starts again in the next session. */
  async #acquire(): Promise<Hold | Busy> {
    for (;;) {
      try {
        return await this.#acquireInSession();
      } catch (error) {
        const successor = this.sessions.getSuccessor(this.#session);
        if (!successor || this.#wait.isCancelled) throw error;
        this.#session = successor;
        this.#node = undefined;
        this.#mayHaveUnknownNode = false;
      }
    }
  }

  async #acquireInSession(): Promise<Hold | Busy> {
    let connection: Connection | undefined = await this.#session.getConnection();
    for (;;) {
      try {
        const outcome = await this.#attempt(connection);
        if (outcome) return outcome;
      } catch (error) {
        this.#mayHaveUnknownNode ||= this.#node === undefined;
        if (!isConnectionLoss(error)) throw error;
        connection = await this.#wait.unlessCancelled<Connection>((resolve, reject) => {
          this.#session.getConnection(Infinity).then(resolve, reject);
        });
        // The wait was cancelled. A busy result would count as a reply of the server, and hide the outage from other
        // calls.
        if (!connection) throw error;
      }
    }
  }

  /** @returns `undefined` if this request's znode no longer exists and a new one must be created */
  async #attempt(connection: Connection): Promise<Hold | Busy | undefined> {
    let children: readonly string[] | undefined;
    if (this.#mayHaveUnknownNode) await this.#recoverNode(connection);

    if (!this.#node) {
      const enqueued = await this.parent.enqueue(connection, this.request);
      this.#node = enqueued.own;
      children = enqueued.children;
    }

    if (this.parent.isSequenceExhausted(getNodeName(this.#node))) {
      return await this.#resetSequence(connection, this.#node);
    }

    const outcome = await this.#waitForGrant(connection, this.#node, children);
    if (!outcome) this.#node = undefined;
    return outcome;
  }

  async #waitForGrant(
    connection: Connection,
    node: CreatedNode,
    initialChildren: readonly string[] | undefined,
  ): Promise<Hold | Busy | undefined> {
    const name = getNodeName(node);

    for (let children = initialChildren; ;) {
      children ??= await this.parent.getChildren(connection);
      const listedAt = systemClock.mono();
      if (!children.includes(name)) return undefined;
      const { blockers, permits } = getQueuePosition(name, children, this.parent.names);
      if (blockers.length === 0) return this.#grant(node, permits);
      const deleted = await this.#waitForDeletion(connection, blockers);
      if (deleted === undefined) return BUSY;
      const remaining: readonly string[] = children.filter((child) => child !== deleted);
      const isUnblocked = getQueuePosition(name, remaining, this.parent.names).blockers.length === 0;
      // No new znode can precede this one, so a recent list is enough to grant the lock without another round trip.
      children = isUnblocked && systemClock.mono() < listedAt + CHILDREN_MAX_AGE_MS ? remaining : undefined;
    }
  }

  /**
   * @returns the name of the first of these znodes to be deleted, or `undefined` if the request may not wait or was
   * cancelled
   */
  async #waitForDeletion(connection: Connection, names: readonly string[]): Promise<string | undefined> {
    const { path } = this.parent;
    const deleted = await this.#wait.waitForDeletion(
      connection,
      names.map((name) => `${path}/${name}`),
    );
    return deleted?.slice(path.length + 1);
  }

  /**
   * Resets the parent's counter of sequence numbers before it overflows: waits until the queue is empty, then deletes
   * the parent znode so that it is created again.
   */
  async #resetSequence(connection: Connection, node: CreatedNode): Promise<Busy | undefined> {
    const isExhausted = (name: string): boolean => this.parent.isSequenceExhausted(name);
    // Keep this znode until those below the limit are gone. Shared holders that see it let no further callers join
    // them, so the queue can drain.
    const isDrained = await this.#waitUntilNone(connection, (name) => !isExhausted(name));
    this.#node = undefined;
    await deleteGuaranteed(this.#session, node.path);
    if (!isDrained || !(await this.#waitUntilNone(connection, isExhausted))) return BUSY;
    // This does nothing if another client has already recreated the parent and joined the new queue.
    await this.parent.remove(connection);
    return undefined;
  }

  /** Waits until no child matches. Resolves with `false` if the request may not wait or was cancelled. */
  async #waitUntilNone(connection: Connection, matches: (name: string) => boolean): Promise<boolean> {
    for (;;) {
      const match = (await this.parent.getChildren(connection)).find(matches);
      if (match === undefined) return true;
      if ((await this.#waitForDeletion(connection, [match])) === undefined) return false;
    }
  }

  /** Finds this request's znode by its owner ID after a lost reply to the create request. The znode may not exist. */
  async #recoverNode(connection: Connection): Promise<void> {
    const ownNames = (await this.parent.getChildren(connection)).filter((child) =>
      belongsToOwner(this.request.owner, child),
    );

    for (const name of this.parent.names.sortBySequence(ownNames).reverse()) {
      const path = `${this.parent.path}/${name}`;
      // Skip znodes that an earlier request of the same owner has already released.
      if (this.#session.keptNodes.has(path) || this.#session.deletions.has(path)) continue;
      const node = await connection.stat(path);
      if (!node) continue;
      if (this.#session.owns(node)) this.#node ??= node;
      // The znode belongs to an earlier session, so it can disappear at any time and must not be used.
      else await deleteGuaranteed(this.#session, node.path);
    }

    this.#mayHaveUnknownNode = false;
  }

  #grant({ path, czxid }: CreatedNode, permits: number | undefined): Hold {
    // The session may have ended since the reply arrived, for example through the next message in the same chunk.
    if (this.#session.hasEnded) throw this.#session.endSignal.reason;
    const turns = Math.min(this.request.turns, MAX_TURNS);
    return (this.#hold = new ZookeeperHold(this.#session, this.parent, path, { czxid, turns, permits }, this.onEnd));
  }

  /** Deletes the znode of a request that ended without a grant, so that it blocks no other request. */
  #leaveQueue(): void {
    this.onEnd();
    if (this.#session.endSignal.aborted) return;

    if (this.#node) void this.parent.dequeue(this.#session, this.#node.path).catch(() => undefined);
    else if (this.#mayHaveUnknownNode) {
      void this.parent.removeOwnerNodes(this.#session, this.request.owner).catch(() => undefined);
    }
  }
}

function getNodeName({ path }: CreatedNode): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
