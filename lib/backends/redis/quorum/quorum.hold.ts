import type { Hold, ReleaseRequest } from '../../../core/contract/backend.js';
import { deadlineOf } from '../../../core/contract/deadline.js';
import { systemClock } from '../../../core/util/clock.js';
import type { TokenBlock } from '../protocol/lock-value.js';
import type { NodeGrant } from './node-grant.js';
import type { Quorum } from './quorum.js';
import type { FairnessDelay } from './fairness-delay.js';

/** A key that a majority of the servers holds for this process. */
export class QuorumHold implements Hold {
  readonly first: bigint;
  readonly count: number;
  readonly deadline: number;
  readonly #grantedAt = systemClock.mono();

  constructor(
    private readonly quorum: Quorum,
    private readonly key: string,
    private readonly members: readonly NodeGrant[],
    { first, count, deadline }: TokenBlock & { readonly deadline: number },
    private readonly standBack: FairnessDelay,
  ) {
    this.first = first;
    this.count = count;
    this.deadline = deadline;
  }

  async renew(leaseMs: number): Promise<number | false> {
    const sent = systemClock.mono();
    const renewed = await this.quorum.decide(
      'renew the lock',
      this.key,
      this.members.map((member) => member.renew(leaseMs)),
    );
    if (!renewed) {
      // A minority that still holds it would be in everybody's way.
      for (const member of this.members) void member.release({ used: this.count }).catch(() => undefined);
      return false;
    }
    for (const member of this.members) member.rejoin(leaseMs, this);
    return deadlineOf(sent, leaseMs);
  }

  async release(how: ReleaseRequest): Promise<boolean> {
    this.standBack.recordRelease(this.key, this.#grantedAt);
    const released = this.members.map((member) => member.release(how));
    return await this.quorum.decide('release the lock', this.key, released);
  }
}
