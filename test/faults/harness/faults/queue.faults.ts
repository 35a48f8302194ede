import { setTimeout as sleep } from 'node:timers/promises';
import { blackhole, halfOpen, lostReplies } from '../../../support/proxy/toxics.js';
import type { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import type { AtHandoff } from '../workload/worker-config.js';
import type { Fault, FaultContext } from './fault.js';

/** The library's default. It is at least twice as long as the provisional grant of every backend. */
const LEASE_MS = 10_000;
/** By how much a fault outlasts the provisional grant. */
const OVERRUN_MS = 1_000;
/** Time for the victim to act on stale notifications and replies while the others still compete. */
const AFTERMATH_MS = 500;

/**
 * A fault that begins right after a handoff to the victim, and lasts longer than a provisional grant. It ends well
 * within the lease, so the victim must keep its lock.
 */
function atHandoff(
  id: string,
  name: string,
  description: string,
  action: AtHandoff['action'],
  breakNetwork?: (proxy: TcpProxy, context: FaultContext) => void,
): Fault {
  return {
    ...{ id, name, description, usesQueue: true, keepsLeases: true, ...(action !== 'hold' && { blocksLoops: true }) },
    applies: ({ provisionalMs }) => provisionalMs !== undefined,
    leaseMs: () => LEASE_MS,
    scenarios: ['plain', 'plain', 'plain', 'plain', 'plain', 'tries', 'aborts', 'reads'],
    async inject(context) {
      const slot = context.pickSlot();
      const victim = context.pool.at(slot);
      const proxy = context.proxies[slot]!;
      const ms = context.backend.kind.provisionalMs! + OVERRUN_MS;
      if (!(await victim.trap({ action, ms }))) return 0;
      breakNetwork?.(proxy, context);
      await sleep(ms);
      victim.resume();
      await proxy.heal();
      await sleep(AFTERMATH_MS);
      return 1;
    },
  };
}

export const queueFaults: readonly Fault[] = [
  atHandoff('F70', 'queue-pause', 'a process is paused right after a handoff', 'pause'),
  atHandoff('F71', 'queue-block', 'an event loop is blocked right after a handoff', 'block'),
  atHandoff('F72', 'queue-partition', 'a process is partitioned from the server after a handoff', 'hold', (proxy) =>
    proxy.add(blackhole()),
  ),
  atHandoff(
    'F73',
    'queue-half-open',
    'all connections of a process become half-open after a handoff',
    'hold',
    // Each connection stays open on one side permanently. New connections work.
    (proxy, { pick }) =>
      proxy.applyToExisting(() => halfOpen({ openSide: pick(['client', 'client', 'server'] as const) })()),
  ),
  atHandoff(
    'F74',
    'queue-lost-replies',
    'requests are executed but all replies are lost after a handoff',
    'hold',
    // A connection that only listens sends no request, so it still delivers notifications.
    (proxy) => proxy.add(lostReplies({ how: 'silence' })),
  ),
];
