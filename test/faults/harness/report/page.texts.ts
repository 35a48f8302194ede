/* The prose of docs/reference/faults.md. */
import { MIN_HANDOFFS } from '../checker/handoffs.js';
import { MAX_STALL_EXCUSES } from '../checker/stalls.js';

export const INTRODUCTION = `# Fault tests

The fault harness kills and pauses processes, breaks connections and restarts servers while several processes compete
for the same locks. It then checks the recorded history against [rules](#rules) such as mutual exclusion.`;

export const PICTURE = `## Results by fault and backend

![Results by fault and backend](faults.svg)`;

export const METHOD = `## How a run works

Four processes, each with two callers, compete for two keys. Most calls take an exclusive lock; some take a shared lock
or a semaphore permit. Each process connects through its own TCP proxy, except on SQLite and on replicated servers. The
harness injects one kind of fault repeatedly, at random times that a seed determines. The processes record every request
and result on a shared monotonic clock. Scheduling makes the counts vary between runs.

Except in the queue runs, leases last from 150 ms to 2 s, so that faults outlast them. F41 on Redis has a lease of 4 s, which
its holders must keep through the restart.

### Queue runs

On Redis, PostgreSQL and MariaDB, a release reserves the key for the next waiter, for up to 5 s on Redis and 2.5 s on SQL.
Short leases do not exercise this, so F70 to F74 use the default lease of 10 s and four callers per process. Each fault
starts when a process has just received one key from the queue and still waits for the other. It outlasts the
reservation by 1 s, and no lease may be lost.`;

export const FAULT_LIST = `## Injected faults

Pass an ID or a name to \`--fault\`.`;

export const SEPARATE_SPECS_NOTE = `Separate specs cover the memory backend, and the following faults. They are not included in the counts.
\`test/faults/harness/catalogue.ts\` lists the specs.`;

export const FAULT_NOTES = `F44 and F45 depend on the backend. All other faults use a single server.

| Backend | F44 leader-killed | F45 minority |
| --- | --- | --- |
| redis | Sentinel replaces a killed master | a single master rejects writes because it lacks replicas |
| zookeeper | the leader of three servers is killed | one follower is isolated |
| mongodb | the primary of three members is killed | the primary is paused until it has been replaced |
| cassandra | one of three nodes is killed; there is no leader | not tested |`;

export const RULES = `## Rules

| Rule | Requirement |
| --- | --- |
| overlap | An exclusive holder is the only holder, and a semaphore has no more holders than permits. A caller counts as a holder until it calls release, is notified of the loss, exits or reaches its deadline. A revoked caller counts even after it was notified. |
| tokens | Each exclusive grant has a larger fencing token than the previous one. |
| register | A counter that checks fencing tokens loses no acknowledged write. |
| owners | No two processes or holds use the same owner ID. |
| assert | \`assertHeld()\` never passes after the lease has ended. |
| half-lease | After a grant from the backend, work starts with at least half of the lease remaining, unless the process is paused after the backend's reply. On ZooKeeper, the lease is two thirds of the session. |
| renewals | A released, lost or expired lease is not renewed. |
| signal | A holder is notified of a lost lease before its deadline. A paused or blocked process is notified as soon as it resumes. |
| loss | No lease is lost under a fault that should not affect leases. |
| revoke | Only the grant that \`revoke()\` named is revoked. |
| waiting | Every call settles within 100 ms of its wait timeout, and within 45 ms of an abort. A call with \`wait: 0\` may take two operation timeouts. |
| errors | Every error code matches its cause. For example, \`LOCK_TIMEOUT\` only occurs after the wait timeout. |
| blocking | The library does not block the event loop. |
| unexpected | There are no unhandled rejections, uncaught exceptions or process warnings, and the workload's own checks pass. |
| recovery | Every key is granted again after the last fault. |
| residue | Processes exit after \`close()\`, and no lock remains in the backend two leases later. |
| coverage | The fault took effect, and a queue run had at least ${MIN_HANDOFFS} grants through the server's queue. |

### Machine stalls

A run is never retried, and a stall of the test machine never excuses a safety violation. It can excuse a lost lease, an
unexpected error or a missed time limit, but only if the stall was measured. A run with more than ${MAX_STALL_EXCUSES} excused checks fails.`;

export const LIMITS = `## Known limits

Under the following faults, a rule cannot be kept. The first two limits come from the servers, and the last two from this
package's compare-and-swap protocol. These cells never count as passed, even if a run saw no violation.

- **The backend drops a lease early.** This happens when a server other than Redis loses its data (F41), when a clock
  jumps forward on the server (F46), and when an administrator deletes a lock (F53). The key can be granted again before the first holder notices,
  so two holders overlap. The checker accepts the overlap only if the first grant precedes the fault and ends within one
  lease of it, and the second grant follows the fault and has the larger token. Fenced writes stay safe.
- **ZooKeeper loses all its data** (F41). Its transaction IDs are the fencing tokens, and they restart from zero. The
  fencing check rejects new holders until you call \`resetFence\`, and a reused token can admit a stale holder. The
  checker accepts smaller tokens and lost fenced writes in this cell.
- **A slow network can cost a holder its lease on MongoDB and Cassandra** (F25). These backends need a
  [lease of 30 round trips](../backends/custom-backends.md#limits), and the fault leaves only 6. The checker accepts lost
  leases in these cells. The holder must still be notified in time, and holders must not overlap.
- **A call with \`wait: 0\` can take four operation timeouts on MongoDB** while the primary does not respond (F45),
  because a write that times out is followed by a read.

The harness does not inject F46 and F53 on MongoDB and Cassandra, but the first limit applies to them too. Their leases
also depend on the servers' clocks: see [MongoDB](../backends/mongodb.md) and
[Cassandra](../backends/cassandra.md#clock-skew).`;

export const REPRODUCTION = `## Reproduce the results

Run these commands in a clone of the repository. The harness is in \`test/faults/harness\`.

\`\`\`sh
npm run faults -- --backend redis --fault pause --seed 7 --minutes 1   # one fault on one backend
npm run faults -- --compare                                            # the comparison; takes three minutes
npm run faults -- --compare failover                                   # the failover; needs Redis 7
npm run faults -- --all --compare --report                             # generates the rest of this page
\`\`\`

A failed run prints the command that reproduces it. The matrix and the comparison always come from the same locking code.
The failover is measured separately, and names its own version and commit.`;
