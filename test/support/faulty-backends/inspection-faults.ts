import type { LockBackend, StoredHold } from '../../../lib/core/contract/backend.js';
import { clientFault, type Fault, type Faults, overrideHolds } from './fault.js';

const EXCLUSIVE_RULE = 'reports an exclusive hold until it is released, without its owner';

const inspect = (base: LockBackend, key: string): Promise<readonly StoredHold[]> => base.inspect!(key);

/** A fault that changes the result of `inspect`. */
function resultFault(change: (holds: readonly StoredHold[]) => readonly StoredHold[]): Fault {
  return clientFault((base) => ({ shares: true, inspect: async (key) => change(await inspect(base, key)) }));
}

export const inspectionFaults: Faults = {
  '`inspect` reports a token of another grant': {
    fault: resultFault((holds) => holds.map((hold) => ({ ...hold, token: 1n }))),
    rules: [EXCLUSIVE_RULE, 'reports each shared hold'],
  },
  '`inspect` reports only one shared hold': {
    fault: resultFault((holds) => holds.slice(0, 1)),
    rules: ['reports each shared hold'],
  },
  '`inspect` omits a hold without an owner': {
    fault: resultFault((holds) => holds.filter(({ token }) => token !== undefined)),
    rules: ['reports a key that stays locked after its release'],
  },
  '`inspect` reveals the owner ID': {
    fault: clientFault((base) => {
      let owner: string | undefined;
      return {
        acquire: overrideHolds(base, (_hold, request) => ((owner = request.owner), {})),
        inspect: async (key) => (await inspect(base, key)).map((hold) => ({ ...hold, owner })),
      };
    }),
    rules: [EXCLUSIVE_RULE],
  },
  '`inspect` keeps reporting a hold that has ended': {
    fault: clientFault((base) => {
      let last: readonly StoredHold[] = [];
      return {
        acquire: overrideHolds(base, async (_hold, { key }) => ((last = await inspect(base, key)), {})),
        inspect: () => Promise.resolve(last),
      };
    }),
    rules: [EXCLUSIVE_RULE, 'does not report an expired hold'],
  },
};
