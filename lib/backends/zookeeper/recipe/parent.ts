import type { Wish } from '../../../core/contract/backend.js';
import { sleep } from '../../../core/time/retry.js';
import type { Connection, CreatedNode } from '../client/connection.js';
import { belongsToOwner, type NodeNames } from './lock-node.js';
import { ensurePath, ignoreNodeExists } from '../client/nodes.js';
import { hasWaiters } from './queue.js';
import { isConnectionLoss, isKeeperError } from '../client/keeper-error.js';
import { deleteGuaranteed } from './guaranteed-delete.js';
import type { Session } from '../session/session.js';

/** The znode layout that all keys of one backend share. */
export interface Layout {
  readonly pathOf: (key: string) => string;
  readonly names: NodeNames;
  /**
   * Whether lock parents are container znodes, which the server deletes when empty. Set to `false` if a server does not
   * support them.
   */
  containers: boolean;
  /**
   * The sequence number above which a queue is reset. It stays below 2^31 − 1, where the server's counter overflows.
   */
  readonly maxSequence: number;
}

interface EnqueueResult {
  readonly own: CreatedNode;
  readonly children: readonly string[] | undefined;
}

/**
 * How often to try to join a queue. An empty parent can be deleted between its creation and the creation of the child.
 */
const MAX_ENQUEUE_ATTEMPTS = 10;

/**
 * The parent znode of one key. Its children are the key's queue. It must have no other children, because Curator counts
 * them all.
 */
export class LockParent {
  constructor(
    readonly path: string,
    private readonly layout: Layout,
  ) {}

  get names(): NodeNames {
    return this.layout.names;
  }

  /**
   * Creates a znode at the end of the queue and lists the queue in the same round trip. `children` is `undefined` if
   * the listing failed.
   */
  async enqueue(connection: Connection, request: Wish & { readonly owner: string }): Promise<EnqueueResult> {
    const prefix = this.names.getPrefix(request.owner, request);

    for (let attempt = 1; ; attempt++) {
      const creating = connection.create(`${this.path}/${prefix}`, 'EPHEMERAL_SEQUENTIAL');
      const listing = connection.getChildren(this.path);
      // Ignore a failed listing, so that the caller learns the name of its znode. The caller then lists the children
      // again.
      const listed = listing.catch(() => undefined);

      try {
        return { own: await creating, children: await listed };
      } catch (error) {
        if (!isKeeperError(error, 'noNode') || attempt === MAX_ENQUEUE_ATTEMPTS) throw error;
        await this.#create(connection);
      }
    }
  }

  /** Returns the names in the queue, or an empty list if the parent does not exist. */
  async getChildren(connection: Connection): Promise<readonly string[]> {
    try {
      return await connection.getChildren(this.path);
    } catch (error) {
      if (isKeeperError(error, 'noNode')) return [];
      throw error;
    }
  }

  /** Like `getChildren`, but includes the requests of other sessions that this server has not seen yet. */
  async #getCurrentChildren(connection: Connection): Promise<readonly string[]> {
    const [, children] = await Promise.all([connection.sync(this.path), this.getChildren(connection)]);
    return children;
  }

  /**
   * Whether more callers of this process may join the shared hold on the znode `path`, which requires that no request
   * is waiting.
   */
  async admits(connection: Connection, path: string): Promise<boolean> {
    const children = await this.#getCurrentChildren(connection);
    const isInQueue = children.includes(path.slice(this.path.length + 1));
    return isInQueue && !children.some((name) => this.isSequenceExhausted(name)) && !hasWaiters(children, this.names);
  }

  /**
   * Whether this znode's sequence number is past the limit, so that the queue must be reset before the request can be
   * granted.
   */
  isSequenceExhausted(name: string): boolean {
    // The server's counter overflows into negative numbers.
    const sequence = this.names.parseSequence(name);
    return sequence < 0 || sequence > this.layout.maxSequence;
  }

  /** Deletes the parent znode. Resolves with `false` if it still has children. */
  async remove(connection: Connection): Promise<boolean> {
    try {
      await connection.remove(this.path);
    } catch (error) {
      if (isKeeperError(error, 'notEmpty')) return false;
      if (!isKeeperError(error, 'noNode')) throw error;
    }

    return true;
  }

  /** Deletes a znode from the queue. Resolves with `false` if it was already gone. */
  async dequeue(session: Session, path: string): Promise<boolean> {
    const removed = await deleteGuaranteed(session, path);

    // Without containers the server does not delete an empty parent. Do that in the background, as the release does not
    // depend on it.
    if (!this.layout.containers) {
      session
        .getConnection(Infinity)
        .then((connection) => this.remove(connection))
        .catch(() => undefined);
    }

    return removed;
  }

  /** Deletes a znode from the queue after `delayMs`, unless the session ends first. This implements `minHold`. */
  dequeueLater(session: Session, path: string, delayMs: number): void {
    const dequeueAfterDelay = async (): Promise<void> => {
      await sleep(delayMs, { signal: session.endSignal });
      // The server deletes an ephemeral znode together with its session.
      if (session.endSignal.aborted) return;
      session.keptNodes.delete(path);
      await this.dequeue(session, path);
    };

    session.keptNodes.add(path);
    dequeueAfterDelay().catch(() => undefined);
  }

  /** Deletes an owner's znodes from the queue, except those that are kept for a minimum hold time. */
  async removeOwnerNodes(session: Session, owner: string): Promise<void> {
    for (;;) {
      // Wait as long as an established session lives. Otherwise use the default timeout, as no session expiry would end
      // the wait.
      const connection = await session.getConnection(session.identity && Infinity);

      try {
        const names = (await this.#getCurrentChildren(connection)).filter((name) => belongsToOwner(owner, name));
        const paths = names.map((name) => `${this.path}/${name}`).filter((path) => !session.keptNodes.has(path));
        await Promise.all(paths.map((path) => deleteGuaranteed(session, path)));
        return;
      } catch (error) {
        if (!isConnectionLoss(error)) throw error;
      }
    }
  }

  async #create(connection: Connection): Promise<void> {
    await ensurePath(connection, this.path.slice(0, this.path.lastIndexOf('/')));

    if (this.layout.containers) {
      try {
        await ignoreNodeExists(connection.create(this.path, 'CONTAINER'));
        return;
      } catch (error) {
        if (!isKeeperError(error, 'unimplemented')) throw error;
        this.layout.containers = false;
      }
    }

    await ensurePath(connection, this.path);
  }
}
