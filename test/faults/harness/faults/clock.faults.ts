import { droppedLease } from '../checker/excuses.js';
import { type Fault, withServer, withDisruption } from './fault.js';

/** Jumps of the wall clock. */
export const clockFaults: readonly Fault[] = [
  {
    id: 'F08',
    name: 'client-clock',
    description: 'the wall clock of a process jumps by an hour, forwards or backwards',
    // Without a server, all processes run on one machine and share its clock.
    applies: withServer,
    ownClocks: true,
    isHarmless: true,
    isEvidence: (event) => event.op === 'wall',
    async inject({ clocks, pick, waitLeases }) {
      pick(clocks).set(pick([1, -1, 0]));
      await waitLeases(0.5, 1.5);
      return 0;
    },
  },
  {
    id: 'F46',
    name: 'server-clock-ahead',
    description: 'the wall clock of the server jumps forward by an hour',
    applies: withDisruption('F46'),
    // All leases expire immediately, and their holders only notice at the next renewal.
    excuses: () => droppedLease,
    async inject({ backend, waitLeases }) {
      const { hits } = await backend.disrupt('F46');
      await waitLeases(2, 4);
      return hits;
    },
  },
  {
    id: 'F47',
    name: 'server-clock-back',
    description: 'the wall clock of the server jumps back by an hour',
    applies: withDisruption('F47'),
    async inject({ backend, waitLeases }) {
      const { hits } = await backend.disrupt('F47');
      await waitLeases(2, 4);
      return hits;
    },
  },
];
