import { forgottenLease } from '../checker/excuses.js';
import { type Fault, withServer, withTrouble } from './fault.js';

/** What happens to wall clocks. */
export const clockFaults: readonly Fault[] = [
  {
    id: 'F08',
    name: 'client-clock',
    what: 'the wall clock of a process jumps by an hour, forwards or backwards',
    // Without a server there is one machine, and one clock.
    applies: withServer,
    ownClocks: true,
    isHarmless: true,
    isShownBy: (event) => event.op === 'wall',
    async bout({ clocks, oneOf, leases }) {
      oneOf(clocks).set(oneOf([1, -1, 0]));
      await leases(0.5, 1.5);
      return 0;
    },
  },
  {
    id: 'F46',
    name: 'server-clock-ahead',
    what: 'the wall clock of the server jumps forward by an hour',
    applies: withTrouble('F46'),
    // Its leases are over at once; who held one hears of it with the next renewal.
    excuses: () => forgottenLease,
    async bout({ store, leases }) {
      const { struck } = await store.trouble('F46');
      await leases(2, 4);
      return struck;
    },
  },
  {
    id: 'F47',
    name: 'server-clock-back',
    what: 'the wall clock of the server jumps back by an hour',
    applies: withTrouble('F47'),
    async bout({ store, leases }) {
      const { struck } = await store.trouble('F47');
      await leases(2, 4);
      return struck;
    },
  },
];
