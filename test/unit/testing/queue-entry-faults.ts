import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { clientFault, type Fault, type Faults, overrideHolds } from './fault.js';
import { HandoffBackend } from './handoff-backend.js';

/** Clients of one store with places, sound but for what changes. */
function placing(changes: (places: HandoffBackend) => Partial<LockBackend>): Fault {
  return (sound) => {
    const places = new HandoffBackend(sound);
    return clientFault(() => ({ keepsPlaces: () => true, ...changes(places) }))(places);
  };
}

export const queueEntryFaults: Faults = {
  'it says that it keeps places, and does not': {
    fault: clientFault(() => ({ keepsPlaces: () => true })),
    rules: ['who waits is granted the key before who has just had it'],
  },
  'places are not taken back': {
    fault: placing(() => ({ abandon: () => Promise.resolve() })),
    rules: ['abandon takes back a place, and what was granted to it'],
  },
  'who is next is granted the key for a moment only': {
    fault: placing((places) => ({
      acquire: overrideHolds(places, () => ({ renew: () => Promise.resolve(false) })),
    })),
    rules: ['who waits in a place is granted a lease that can be renewed to its full length'],
  },
};
