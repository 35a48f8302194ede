import { startBusyProcesses } from './busy-processes.js';
import { onAllBackends, type Fault } from './fault.js';

/** Longer than the event loop delays that a busy machine causes. */
const MIN_BLOCK_MS = 50;

/** Faults of the worker processes. */
export const processFaults: readonly Fault[] = [
  {
    id: 'F01',
    name: 'kill',
    description: 'a process is killed with SIGKILL and replaced',
    applies: onAllBackends,
    async inject({ pool, pickSlot, waitLeases }) {
      const victim = pickSlot();
      await pool.at(victim).kill();
      await waitLeases(0, 0.5);
      await pool.startWorker(victim);
      return 1;
    },
  },
  {
    id: 'F02',
    name: 'pause',
    description: 'a process is paused (SIGSTOP) for longer than the lease',
    applies: onAllBackends,
    pausesHolders: true,
    blocksLoops: true,
    // The pause lasts longer than the minimum lease of 150 ms.
    isEvidence: (event) => event.op === 'late' && event.ms > 150,
    // On ZooKeeper, twice the minimum session of the test servers. Elsewhere, the minimum lease, which is too short
    // for MongoDB and Cassandra.
    leaseMs: ({ name, leaseMs }) =>
      ['mongodb', 'cassandra'].includes(name) ? leaseMs : name === 'zookeeper' ? 400 : 150,
    async inject({ pool, pickSlot, waitLeases }) {
      const victim = pool.at(pickSlot());
      victim.pause();
      await waitLeases(1.2, 2.3);
      victim.resume();
      return 0;
    },
  },
  {
    id: 'F03',
    name: 'block',
    description: 'an event loop is blocked for up to two leases',
    applies: onAllBackends,
    blocksLoops: true,
    isEvidence: (event) => event.op === 'late' && event.ms > MIN_BLOCK_MS,
    async inject({ pool, pickSlot, leaseMs, random, waitLeases }) {
      pool.at(pickSlot()).send({ blockMs: leaseMs * 2 * random() });
      await waitLeases(1, 2);
      return 0;
    },
  },
  {
    id: 'F04',
    name: 'starve',
    description: 'four busy processes compete for the CPU',
    applies: onAllBackends,
    starvesWorkers: true,
    async inject({ waitLeases }) {
      const stop = startBusyProcesses(4);
      await waitLeases(2, 4);
      return stop();
    },
  },
  {
    id: 'F10',
    name: 'shutdown',
    description: 'a process shuts down while it holds and waits for locks',
    applies: onAllBackends,
    isHarmless: true,
    async inject({ pool, pickSlot, waitLeases }) {
      const slot = pickSlot();
      await pool.at(slot).shutDown('close');
      await waitLeases(0, 0.5);
      await pool.startWorker(slot);
      return 1;
    },
  },
  {
    id: 'F11',
    name: 'exit',
    description: 'a process calls process.exit() while it holds and waits for locks',
    applies: onAllBackends,
    async inject({ pool, pickSlot, waitLeases }) {
      const victim = pickSlot();
      await pool.at(victim).shutDown('exit');
      await waitLeases(0, 0.5);
      await pool.startWorker(victim);
      return 1;
    },
  },
];
