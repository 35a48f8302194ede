import { setImmediate } from 'node:timers/promises';
import type { AcquireRequest, Busy, Hold, LockBackend } from '../../core/contract/backend.js';
import { YoungMap } from '../../core/util/young-map.js';
import { type Layout, LockParent } from './recipe/parent.js';
import { Acquisition } from './recipe/acquisition.js';
import type { SessionSettings } from './session/session.js';
import { SessionManager } from './session/session-manager.js';
import { MAX_TURNS } from './recipe/zookeeper.hold.js';
import { ZookeeperMarks } from './zookeeper.marks.js';

/** Locks of a ZooKeeper ensemble, by Curator's recipe and with Curator's names, in one session of this process. */
export class ZookeeperBackend implements LockBackend {
  readonly name = 'zookeeper';
  readonly waits = true;
  readonly shares = true;
  readonly ownsConnections = true;
  readonly maxTurns = MAX_TURNS;
  readonly marks: ZookeeperMarks;
  readonly #sessions: SessionManager;
  /** By owner: who asks again is told the same. */
  readonly #places = new YoungMap<string, Acquisition>();

  constructor(
    settings: SessionSettings,
    private readonly layout: Layout,
  ) {
    this.#sessions = new SessionManager(settings);
    this.marks = new ZookeeperMarks(this.#sessions, layout.pathOf);
  }

  acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const { key, owner } = request;
    const known = this.#places.get(owner);
    if (known) return known.result;
    const place = new Acquisition(this.#sessions, this.#parentOf(key), request, () => {
      if (this.#places.get(owner) === place) this.#places.delete(owner);
    });
    this.#places.set(owner, place);
    return place.result;
  }

  async abandon(key: string, owner: string): Promise<void> {
    const place = this.#places.get(owner);
    if (place) await place.abandon();
    else await this.#parentOf(key).removeOwnerNodes(this.#sessions.current, owner);
  }

  async ping(): Promise<void> {
    await this.#sessions.current.sendHeartbeat();
  }

  async close(): Promise<void> {
    // What was given back in this tick is still on its way.
    await setImmediate();
    await this.#sessions.close();
  }

  #parentOf(key: string): LockParent {
    return new LockParent(this.layout.pathOf(key), this.layout);
  }
}
