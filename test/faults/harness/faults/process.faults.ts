import { startBusyProcesses } from './busy-processes.js';
import { everywhere, type Fault } from './fault.js';

/** Longer than a busy machine has an event loop wait. */
const STANDSTILL_MS = 50;

/** What happens to processes that hold locks. */
export const processFaults: readonly Fault[] = [
  {
    id: 'F01',
    name: 'kill',
    what: 'a process is killed with SIGKILL and replaced',
    applies: everywhere,
    async bout({ team, place, leases }) {
      const victim = place();
      await team.at(victim).kill();
      await leases(0, 0.5);
      await team.fill(victim);
      return 1;
    },
  },
  {
    id: 'F02',
    name: 'pause',
    what: 'a process is paused (SIGSTOP) for longer than the lease',
    applies: everywhere,
    stopsHolders: true,
    blocksLoops: true,
    // The shortest lease there is, and it was stopped for longer.
    isShownBy: (event) => event.op === 'late' && event.ms > 150,
    // Twice the shortest session of the test servers; the shortest lease there is.
    leaseMs: ({ name }) => (name === 'zookeeper' ? 400 : 150),
    async bout({ team, place, leases }) {
      const victim = team.at(place());
      victim.stop();
      await leases(1.2, 2.3);
      victim.goOn();
      return 0;
    },
  },
  {
    id: 'F03',
    name: 'block',
    what: 'an event loop is blocked for up to two leases',
    applies: everywhere,
    blocksLoops: true,
    isShownBy: (event) => event.op === 'late' && event.ms > STANDSTILL_MS,
    async bout({ team, place, leaseMs, random, leases }) {
      team.at(place()).tell({ blockMs: leaseMs * 2 * random() });
      await leases(1, 2);
      return 0;
    },
  },
  {
    id: 'F04',
    name: 'starve',
    what: 'four busy processes compete for the CPU',
    applies: everywhere,
    starvesWorkers: true,
    async bout({ leases }) {
      const stop = startBusyProcesses(4);
      await leases(2, 4);
      return stop();
    },
  },
  {
    id: 'F10',
    name: 'shutdown',
    what: 'a process shuts down while it holds and awaits locks',
    applies: everywhere,
    isHarmless: true,
    async bout({ team, place, leases }) {
      const leaving = place();
      await team.at(leaving).leave('close');
      await leases(0, 0.5);
      await team.fill(leaving);
      return 1;
    },
  },
  {
    id: 'F11',
    name: 'exit',
    what: 'a process calls process.exit() while it holds and awaits locks',
    applies: everywhere,
    async bout({ team, place, leases }) {
      const victim = place();
      await team.at(victim).leave('exit');
      await leases(0, 0.5);
      await team.fill(victim);
      return 1;
    },
  },
];
