import { formatBlock } from '../../report/replace-block.js';

/** The name of the generated block in docs/reference/faults.md and README.md. */
export const FAILOVER_BLOCK = 'failover figures';

const INTRODUCTION = `## A planned Sentinel failover

After \`SENTINEL FAILOVER\`, the old master keeps granting locks that the promoted replica never receives. ioredis's
\`failoverDetector\` leaves the old master when a Sentinel announces the switch, about a second after the promotion.
nestjs-locked [pauses its requests](../operations/maintenance.md#redis-sentinel) before the promotion.

A **second holder** is a caller that begins to work on a key while the library still tells an earlier caller that it
holds that key. The second table shows the same failover with the
[writes paused first](../operations/maintenance.md#stop-the-writes-first), which you can do with any library.`;

const LIMITS = `### Limits of this measurement

- The counts depend on the traffic. A key is at risk if it is granted between the promotion and the switch, and is still
  held afterwards. Shorter holds, less contention, more frequent extensions and an overloaded machine give fewer second holders.
- A lost lock does not count as a second holder if its holder is notified first. nestjs-locked renews less often than the
  other libraries do here, so "Notified" can miss more of its losses.
- All servers are on one machine, so the replica hardly lags. With a lagging replica, a blocked event loop or a process
  that starts during the failover, [nestjs-locked can have two holders too](../operations/maintenance.md#redis-sentinel).
- A crash of the master is not announced, and can lose a lock of any of these libraries.
- Other defences are not measured: a majority of independent servers, which redlock recommends and redis-semaphore
  supports, \`min-replicas-to-write\` on the servers, and your own \`WAIT\` after each grant.`;

/**
 * Renders the section of docs/reference/faults.md on a planned failover.
 *
 * @param figures the output of `renderResults()`. The failover is measured separately, and names its own version and commit
 */
export function renderFailoverSection(figures = 'Not measured.'): string {
  return [INTRODUCTION, formatBlock(FAILOVER_BLOCK, figures), LIMITS].join('\n\n');
}
