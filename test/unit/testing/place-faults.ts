import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { clients, type Fault, type Faults, granting } from './fault.js';
import { PlaceStore } from './place-store.js';

/** Clients of one store with places, sound but for what changes. */
function placing(changes: (places: PlaceStore) => Partial<LockBackend>): Fault {
  return (sound) => {
    const places = new PlaceStore(sound);
    return clients(() => ({ keepsPlaces: () => true, ...changes(places) }))(places);
  };
}

export const placeFaults: Faults = {
  'it says that it keeps places, and does not': {
    fault: clients(() => ({ keepsPlaces: () => true })),
    rules: ['who waits is granted the key before who has just had it'],
  },
  'places are not taken back': {
    fault: placing(() => ({ abandon: () => Promise.resolve() })),
    rules: ['abandon takes back a place, and what was granted to it'],
  },
  'who is next is granted the key for a moment only': {
    fault: placing((places) => ({
      acquire: granting(places, () => ({ renew: () => Promise.resolve(false) })),
    })),
    rules: ['who waits in a place is granted a lease that can be renewed to its full length'],
  },
};
