import { type AcquireRequest, type Busy, isBusy } from '../../../core/contract/backend.js';
import { deadlineOf, driftMs } from '../../../core/contract/deadline.js';
import { LockBackendError } from '../../../core/contract/errors.js';
import { systemClock } from '../../../core/time/clock.js';
import type { TokenBlock } from '../protocol/lock-value.js';
import { NodeGrant } from './node-grant.js';
import { QuorumHold } from './quorum.hold.js';
import { createSplitVoteBackoff, type Quorum } from './quorum.js';
import type { FairnessDelay } from './fairness-delay.js';

/**
 * Makes one attempt to acquire a key on a majority of the servers. This is the Redlock algorithm
 * (https://redis.io/docs/latest/develop/use/patterns/distributed-locks/) with a second round that adds fencing tokens.
 *
 * 1. Request the lock from every server. Each server that grants it issues its own block of tokens. A majority must
 *    grant it.
 * 2. Write the highest of those blocks to the granting servers, both as the lock's tokens and as the floor for later
 *    tokens. A majority must confirm the write.
 *
 * If either round fails, or less than half of the lease is left afterwards, the lock is released on all servers.
 *
 * Any two majorities have a server in common. As long as the servers keep their data, or a holder restores it during the
 * pause after a restart, this gives two invariants:
 * - There is at most one holder, because the common server grants the key to one owner at a time.
 * - Tokens increase even if the servers' clocks differ, because the common server issues the next holder a token above
 *   its floor, and round 2 picks the highest token.
 */
export async function acquireOnQuorum(
  quorum: Quorum,
  request: AcquireRequest,
  fairnessDelay: FairnessDelay,
): Promise<QuorumHold | Busy> {
  await quorum.connected();
  const sentAt = systemClock.mono();
  const { key, leaseMs } = request;
  // Both rounds must finish while at least half of the lease is left.
  const deadline = sentAt + Math.min(leaseMs / 2 - driftMs(leaseMs), quorum.maxRoundMs);
  const nodeGrants = quorum.nodes.map((node) => new NodeGrant(node, request));

  const releaseAll = (): void => {
    for (const nodeGrant of nodeGrants) nodeGrant.leave();
  };

  try {
    const votes = nodeGrants.map((nodeGrant) => nodeGrant.vote);
    const grants = await quorum.collectGrants(key, votes, deadline);

    if (isBusy(grants)) {
      releaseAll();
      return grants;
    }

    const block = findHighestBlock(grants.map(({ value }) => value));
    const raised = nodeGrants.map((nodeGrant) => nodeGrant.raise(block));

    if (!(await quorum.decide('confirm the token', key, raised, deadline))) {
      releaseAll();
      return createSplitVoteBackoff(systemClock.mono() - sentAt);
    }

    if (systemClock.mono() > deadline) throw createTooSlowError(key);
    return new QuorumHold(quorum, key, nodeGrants, { ...block, deadline: deadlineOf(sentAt, leaseMs) }, fairnessDelay);
  } catch (error) {
    releaseAll();
    throw error;
  }
}

function findHighestBlock(blocks: readonly TokenBlock[]): TokenBlock {
  return blocks.reduce((a, b) => (b.first > a.first ? b : a));
}

function createTooSlowError(key: string): LockBackendError {
  const message =
    'The Redis quorum took too long to grant the lock. Increase `lease`, or check the latency of the servers.';
  return new LockBackendError(message, { key, backend: 'redis-quorum', outcome: 'unknown', transient: true });
}
