import type { LockBackend } from '../../../lib/core/contract/backend.js';
import { clientFault, type Fault, type Faults, overrideHolds } from './fault.js';
import { HandoffBackend } from './handoff-backend.js';

/** A fault that overrides members of a backend with queue entries. */
function handoffFault(overrides: (handoff: HandoffBackend) => Partial<LockBackend>): Fault {
  return (base) => {
    const handoff = new HandoffBackend(base);
    return clientFault(() => ({ keepsPlaces: () => true, ...overrides(handoff) }))(handoff);
  };
}

export const queueEntryFaults: Faults = {
  '`keepsPlaces` returns true but no queue entries are kept': {
    fault: clientFault(() => ({ keepsPlaces: () => true })),
    rules: ['a waiter gets the key before the previous holder gets it again'],
  },
  'abandon does not remove queue entries': {
    fault: handoffFault(() => ({ abandon: () => Promise.resolve() })),
    rules: ['abandon removes a queue entry, and releases a key that was handed off to it'],
  },
  'a hold from a handoff cannot be renewed': {
    fault: handoffFault((handoff) => ({
      acquire: overrideHolds(handoff, () => ({ renew: () => Promise.resolve(false) })),
    })),
    rules: ['a hold from a handoff can be renewed to the full lease'],
  },
};
