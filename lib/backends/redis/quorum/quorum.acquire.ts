import { type AcquireRequest, type Busy, isBusy } from '../../../core/contract/backend.js';
import { deadlineOf, driftMs } from '../../../core/contract/deadline.js';
import { LockBackendError } from '../../../core/contract/errors.js';
import { systemClock } from '../../../core/util/clock.js';
import type { TokenBlock } from '../protocol/lock-value.js';
import { NodeGrant } from './node-grant.js';
import { QuorumHold } from './quorum.hold.js';
import { createSplitVoteBackoff, MAX_ROUND_MS, type Quorum } from './quorum.js';
import type { FairnessDelay } from './fairness-delay.js';

/**
 * One attempt at a key, in two rounds: a majority grants it; then a majority is given the largest of the tokens that
 * were granted, as the lock's and as the floor of all later ones. Any two majorities have a server in common, and
 * whoever is granted the key by it later starts above that floor: so tokens grow, whatever the servers' clocks say.
 *
 * Redlock (https://redis.io/docs/latest/develop/use/patterns/distributed-locks/) has the first round and no tokens.
 */
export async function acquireOnQuorum(
  quorum: Quorum,
  request: AcquireRequest,
  standBack: FairnessDelay,
): Promise<QuorumHold | Busy> {
  await quorum.connected();
  const sent = systemClock.mono();
  const { key, leaseMs } = request;
  // Later than this less than half of the lease would be left.
  const until = sent + Math.min(leaseMs / 2 - driftMs(leaseMs), MAX_ROUND_MS);
  const members = quorum.nodes.map((node) => new NodeGrant(node, request));
  const giveBack = (): void => {
    for (const member of members) member.leave();
  };
  try {
    const votes = members.map((member) => member.vote);
    const grants = await quorum.collectGrants(key, votes, until);
    if (isBusy(grants)) {
      giveBack();
      return grants;
    }
    const block = largest(grants.map(({ value }) => value));
    const raised = members.map((member) => member.raise(block));
    if (!(await quorum.decide('confirm the token', key, raised, until))) {
      giveBack();
      return createSplitVoteBackoff(systemClock.mono() - sent);
    }
    if (systemClock.mono() > until) throw tooSlow(key);
    return new QuorumHold(quorum, key, members, { ...block, deadline: deadlineOf(sent, leaseMs) }, standBack);
  } catch (error) {
    giveBack();
    throw error;
  }
}

function largest(blocks: readonly TokenBlock[]): TokenBlock {
  return blocks.reduce((a, b) => (b.first > a.first ? b : a));
}

function tooSlow(key: string): LockBackendError {
  const message = 'The Redis servers answer too slowly for this lease. Give a longer `lease`, or check them.';
  return new LockBackendError(message, { key, backend: 'redis-quorum', outcome: 'unknown', transient: true });
}
