import { setTimeout as sleep } from 'node:timers/promises';
import { tokenReset, type Excuse, droppedLease, slowAttempt } from '../checker/excuses.js';
import { type Fault, type FaultContext, withServer, withDisruption } from './fault.js';

/**
 * Creates a fault that each backend implements in its `disruptions`. It lasts for a random number of leases in the
 * given range.
 */
const backendFault = (
  id: string,
  name: string,
  description: string,
  durationInLeases: readonly [number, number] = [0.5, 2],
  excuse?: Excuse,
): Fault => ({
  ...{ id, name, description, applies: withDisruption(id), ...(excuse && { excuses: () => excuse }) },
  async inject({ backend, waitLeases }: FaultContext) {
    const { hits, undo } = await backend.disrupt(id);
    await waitLeases(...durationInLeases);
    await undo();
    return hits;
  },
});

/** How long the processes request no lock from a Redis that has lost its data. */
const REDIS_PAUSE_MS = 10_000;

/** Redis has no known limit in F41. Its holders keep their keys until after the pause, and must restore their locks. */
const amnesiaOnRedis: Partial<Fault> = {
  scenarios: ['hangs'],
  // The lease must outlast the restart.
  leaseMs: () => 4_000,
  keepsLeases: true,
  excuses: () => undefined,
  async inject({ backend, waitLeases }) {
    await backend.server!.restart('lost');
    await sleep(REDIS_PAUSE_MS);
    await waitLeases(0.25, 0.5);
    return 1;
  },
};

/** Faults of the backend's server. */
export const serverFaults: readonly Fault[] = [
  {
    id: 'F40',
    name: 'restart',
    description: 'the server is killed and restarts with its data',
    applies: withServer,
    async inject({ backend: { server }, waitLeases }) {
      await server!.kill();
      await waitLeases(0, 1);
      await server!.restart('kept');
      await waitLeases(1, 3);
      return 1;
    },
  },
  {
    id: 'F41',
    name: 'amnesia',
    description: 'the server is killed and restarts without its data',
    applies: withServer,
    async inject({ backend, waitLeases }) {
      await backend.server!.restart('lost');
      await backend.prepare();
      await waitLeases(2, 4);
      return 1;
    },
    // A server that has lost its leases grants the keys again. ZooKeeper clients notice a lost session immediately, but
    // the transaction IDs, which serve as tokens, restart from zero and may repeat.
    excuses: ({ name }) => (name === 'zookeeper' ? tokenReset : droppedLease),
    overrides: { redis: amnesiaOnRedis },
  },
  {
    id: 'F42',
    name: 'frozen-server',
    description: 'the server is paused (SIGSTOP) for up to 2.5 leases',
    applies: withServer,
    async inject({ backend: { server }, waitLeases }) {
      server!.signal('SIGSTOP');
      await waitLeases(0.5, 2.5);
      server!.signal('SIGCONT');
      await waitLeases(1, 2);
      return 1;
    },
  },
  backendFault('F44', 'leader-killed', 'the leader, or one node of a cluster, is killed'),
  {
    ...backendFault('F45', 'minority', 'a server loses contact with the rest of its cluster'),
    excuses: ({ usesCompareAndSwap }) => (usesCompareAndSwap ? slowAttempt : undefined),
  },
  backendFault('F49', 'out-of-memory', 'the server is out of memory and rejects writes'),
  backendFault('F51', 'no-connections', 'the server closes connections and is at its connection limit'),
  backendFault('F52', 'forgetful', 'the script cache is flushed, or the database rejects writes'),
  // A deleted lock can be granted again immediately. The old holder only notices at its next renewal or heartbeat, and
  // continues its local handovers until then.
  backendFault('F53', 'admin-deletes', 'an administrator deletes held locks', [0.3, 1], droppedLease),
];
