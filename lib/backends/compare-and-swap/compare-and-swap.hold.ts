import type { Hold, ReleaseRequest, Wish } from '../../core/contract/backend.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import type { Grant } from './lock.state.js';
import type { Session } from './session.js';

/** A hold in a lock record. */
export class CompareAndSwapHold implements Hold {
  readonly first: bigint;
  readonly count: number;
  readonly permits: number | undefined;
  readonly admits?: () => Promise<boolean>;
  readonly #getSession: () => Session;
  readonly #key: string;
  readonly #grant: Grant;
  #isReleased = false;

  constructor(
    getSession: () => Session,
    { key, mode, permits }: Wish & { readonly key: string },
    grant: Grant,
    readonly deadline: number,
  ) {
    this.#getSession = getSession;
    this.#key = key;
    this.#grant = grant;
    this.first = BigInt(grant.firstToken);
    this.count = grant.tokenCount;
    this.permits = grant.lowerPermits;
    if (mode === 'shared' && permits === undefined)
      this.admits = async () => !(await getSession().updateLock(key, (state) => state.hasExclusiveWaiter())).value;
  }

  async renew(leaseMs: number): Promise<number | false> {
    const { value, sentAt } = await this.#getSession().updateLock(this.#key, (state) =>
      state.renew(this.#grant, leaseMs),
    );
    return value && deadlineOf(sentAt, leaseMs);
  }

  async release({ used, keepMs = 0 }: ReleaseRequest): Promise<boolean> {
    if (this.#isReleased) return false;
    const session = this.#getSession();
    const { value } = await session.updateLock(this.#key, (state) => state.release(this.#grant, used, keepMs));
    this.#isReleased = true;
    session.wakeWaiters(this.#key);
    return value;
  }
}
