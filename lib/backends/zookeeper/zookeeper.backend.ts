import { setImmediate } from 'node:timers/promises';
import type { AcquireRequest, Busy, Hold, LockBackend, StoredHold } from '../../core/contract/backend.js';
import { YoungMap } from '../../core/util/young-map.js';
import { type Layout, LockParent } from './recipe/parent.js';
import { toLockError } from './client/zookeeper.errors.js';
import { Acquisition } from './recipe/acquisition.js';
import { readHolds } from './recipe/read-holds.js';
import type { SessionSettings } from './session/session.js';
import { SessionManager } from './session/session-manager.js';
import { MAX_TURNS } from './recipe/zookeeper.hold.js';
import { ZookeeperMarks } from './zookeeper.marks.js';

/**
 * The ZooKeeper backend. It uses Curator's lock recipe and znode names, and holds all its locks in one session.
 *
 * - A process has one connection. Acquiring a free key takes one round trip, and so does releasing it.
 * - A dropped connection makes each lease `suspect` until a server confirms a write.
 * - Calls fail with LockBackendError if the server is throttled or has no quorum, or after about 3 s if no server
 *   responds.
 * - When the backend gives up a session, it reconnects once to close it, which frees the locks sooner. A process that
 *   was blocked also releases its lost locks if its session has survived.
 * - If a holder's znode is deleted right after the grant, only the session's next heartbeat (a periodic write) detects
 *   that. A waiter whose znode is deleted moves to the end of the queue.
 */
export class ZookeeperBackend implements LockBackend {
  readonly name = 'zookeeper';
  readonly waits = true;
  readonly shares = true;
  readonly ownsConnections = true;
  readonly maxTurns = MAX_TURNS;
  readonly marks: ZookeeperMarks;
  readonly #sessions: SessionManager;
  /** The active acquisitions by owner, so that a retried request gets the same result. */
  readonly #acquisitions = new YoungMap<string, Acquisition>();

  constructor(
    settings: SessionSettings,
    private readonly layout: Layout,
  ) {
    this.#sessions = new SessionManager(settings);
    this.marks = new ZookeeperMarks(this.#sessions, layout.pathOf);
  }

  setOperationTimeout(timeoutMs: number): void {
    this.#sessions.timeoutMs = timeoutMs;
  }

  acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const { key, owner } = request;
    const existing = this.#acquisitions.get(owner);
    if (existing) return existing.result;
    const acquisition = new Acquisition(this.#sessions, this.#getParent(key), request, () => {
      if (this.#acquisitions.get(owner) === acquisition) this.#acquisitions.delete(owner);
    });
    this.#acquisitions.set(owner, acquisition);
    return acquisition.result;
  }

  async abandon(key: string, owner: string): Promise<void> {
    const acquisition = this.#acquisitions.get(owner);
    if (acquisition) await acquisition.abandon();
    else await this.#getParent(key).removeOwnerNodes(this.#sessions.current, owner);
  }

  async inspect(key: string): Promise<StoredHold[]> {
    const { path, names } = this.#getParent(key);

    try {
      return await readHolds(await this.#sessions.current.getConnection(), path, names);
    } catch (error) {
      throw toLockError(error, key);
    }
  }

  async ping(): Promise<void> {
    await this.#sessions.current.sendHeartbeat();
  }

  async close(): Promise<void> {
    // Let the releases that started in this tick send their requests first.
    await setImmediate();
    await this.#sessions.close();
  }

  #getParent(key: string): LockParent {
    return new LockParent(this.layout.pathOf(key), this.layout);
  }
}
