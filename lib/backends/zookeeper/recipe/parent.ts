import type { Wish } from '../../../core/contract/backend.js';
import { sleep } from '../../../core/util/retry.js';
import type { Connection, CreatedNode } from '../client/connection.js';
import { belongsToOwner, type NodeNames } from './lock-node.js';
import { ensurePath, ignoreNodeExists } from '../client/nodes.js';
import { hasWaiters } from './queue.js';
import { isConnectionLoss, isKeeperError } from '../client/keeper-error.js';
import { deleteGuaranteed } from './guaranteed-delete.js';
import type { Session } from '../session/session.js';

/** What all keys of one store have in common. */
export interface Layout {
  readonly pathOf: (key: string) => string;
  readonly names: NodeNames;
  /** Whether the server removes the parents of locks that nobody uses; `false` once it has said that it cannot. */
  containers: boolean;
  /** The server numbers up to 2^31 − 1, and then loses the order: so much earlier a queue begins anew. */
  readonly maxSequence: number;
}

interface Entered {
  readonly own: CreatedNode;
  readonly getChildren: readonly string[] | undefined;
}

/** How often a parent may vanish between being made and being used. */
const ATTEMPTS = 10;

/** The node of a key, whose children are its queue. Nothing else may stand there: Curator counts every child. */
export class LockParent {
  constructor(
    readonly path: string,
    private readonly layout: Layout,
  ) {}

  get names(): NodeNames {
    return this.layout.names;
  }

  /** Takes a place at the end, and tells who is there, if that was answered. */
  async enqueue(connection: Connection, wish: Wish & { readonly owner: string }): Promise<Entered> {
    const prefix = this.names.getPrefix(wish.owner, wish);
    for (let attempt = 1; ; attempt++) {
      const creating = connection.create(`${this.path}/${prefix}`, 'EPHEMERAL_SEQUENTIAL');
      const listing = connection.getChildren(this.path);
      // It is asked for again, and fails again, by then with a node that has a name.
      const listed = listing.catch(() => undefined);
      try {
        return { own: await creating, getChildren: await listed };
      } catch (error) {
        if (!isKeeperError(error, 'noNode') || attempt === ATTEMPTS) throw error;
        await this.#make(connection);
      }
    }
  }

  /** Who is there; nobody, where the node is gone. */
  async getChildren(connection: Connection): Promise<readonly string[]> {
    try {
      return await connection.getChildren(this.path);
    } catch (error) {
      if (isKeeperError(error, 'noNode')) return [];
      throw error;
    }
  }

  /** Whether others may join who holds the key by this node: nobody waits. The answer is not older than the call. */
  async admits(connection: Connection, path: string): Promise<boolean> {
    const [, children] = await Promise.all([connection.sync(this.path), this.getChildren(connection)]);
    const isThere = children.includes(path.slice(this.path.length + 1));
    return isThere && !children.some((name) => this.isSequenceExhausted(name)) && !hasWaiters(children, this.names);
  }

  /** Whether the queue has to begin anew before anybody takes another number. */
  isSequenceExhausted(name: string): boolean {
    // Beyond the highest one the server counts from the lowest negative one on.
    const sequence = this.names.parseSequence(name);
    return sequence < 0 || sequence > this.layout.maxSequence;
  }

  /** @returns `false`: somebody is there */
  async remove(connection: Connection): Promise<boolean> {
    try {
      await connection.remove(this.path);
    } catch (error) {
      if (isKeeperError(error, 'notEmpty')) return false;
      if (!isKeeperError(error, 'noNode')) throw error;
    }
    return true;
  }

  /** @returns `false`: the node was gone */
  async dequeue(session: Session, path: string): Promise<boolean> {
    const removed = await deleteGuaranteed(session, path);
    // Where the server does not do it. Nobody waits for that: the place is left.
    if (!this.layout.containers)
      session
        .getConnection(Infinity)
        .then((connection) => this.remove(connection))
        .catch(() => undefined);
    return removed;
  }

  /** Leaves a place after so many ms, or with the session. */
  dequeueLater(session: Session, path: string, inMs: number): void {
    const leave = async (): Promise<void> => {
      await sleep(inMs, { signal: session.endSignal });
      // The server deletes the node together with the session.
      if (session.endSignal.aborted) return;
      session.keptNodes.delete(path);
      await this.dequeue(session, path);
    };
    session.keptNodes.add(path);
    leave().catch(() => undefined);
  }

  /** Deletes whatever stands in the queue for an owner. */
  async removeOwnerNodes(session: Session, owner: string): Promise<void> {
    for (;;) {
      // Where no session has begun there is nothing to be sure of.
      const connection = await session.getConnection(session.identity && Infinity);
      try {
        const names = (await this.getChildren(connection)).filter((name) => belongsToOwner(owner, name));
        const paths = names.map((name) => `${this.path}/${name}`).filter((path) => !session.keptNodes.has(path));
        await Promise.all(paths.map((path) => deleteGuaranteed(session, path)));
        return;
      } catch (error) {
        if (!isConnectionLoss(error)) throw error;
      }
    }
  }

  async #make(connection: Connection): Promise<void> {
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
