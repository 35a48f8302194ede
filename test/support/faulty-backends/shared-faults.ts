import { randomUUID } from 'node:crypto';
import type { AcquireRequest, Hold, LockBackend } from '../../../lib/core/contract/backend.js';
import { clientFault, type Fault, type Faults, freed, overrideHolds, never, renew } from './fault.js';

/** A fault that overrides members of a client that supports shared locks. */
function sharedClientFault(overrides: (base: LockBackend) => Partial<LockBackend>): Fault {
  return clientFault((base) => ({ shares: true, ...overrides(base) }));
}

/** A fault that modifies shared requests before they are sent. */
function sharedRequestFault(overrides: (request: AcquireRequest) => Partial<AcquireRequest>): Fault {
  return sharedClientFault((base) => ({
    acquire: (request) => base.acquire(request.mode === 'shared' ? { ...request, ...overrides(request) } : request),
  }));
}

/** A fault that overrides members of shared holds. */
function sharedHoldFault(overrides: (hold: Hold, request: AcquireRequest) => Partial<Hold>): Fault {
  return sharedClientFault((base) => ({
    acquire: overrideHolds(base, (hold, request) => (request.mode === 'shared' ? overrides(hold, request) : {})),
  }));
}

export const sharedFaults: Faults = {
  'shared requests are treated as exclusive': {
    fault: sharedRequestFault(() => ({ mode: 'exclusive' })),
    rules: ['shared holds can coexist, but not with an exclusive hold'],
  },
  'a shared hold does not block exclusive requests': {
    fault: sharedRequestFault(({ key }) => ({ key: `${key}:shared` })),
    rules: [
      'shared holds can coexist, but not with an exclusive hold',
      'abandon releases only the shared hold of the given owner',
    ],
  },
  'shared holds always get token 1': {
    fault: sharedHoldFault(() => ({ first: 1n })),
    rules: ['tokens increase across shared and exclusive holds'],
  },
  'a retried shared request creates a second hold': {
    fault: sharedRequestFault(() => ({ owner: randomUUID() })),
    rules: ['returns the same hold when an owner retries a shared request'],
  },
  'renewing one shared hold renews all of them': {
    fault: (backend) => {
      const all: Hold[] = [];
      return sharedHoldFault((hold) => {
        all.push(hold);
        return {
          renew: async (leaseMs) => {
            const deadlines = await Promise.all(all.map((other) => renew(other, leaseMs)));
            return deadlines[all.indexOf(hold)] ?? false;
          },
        };
      })(backend);
    },
    rules: ['a shared hold expires even if another shared hold is renewed'],
  },
  'renewing a shared hold does not extend it': {
    fault: sharedHoldFault((hold) => ({ renew: () => Promise.resolve(hold.deadline) })),
    rules: ['a renewed shared hold stays valid when another shared hold expires'],
  },
  'permits are not counted': {
    fault: sharedRequestFault(() => ({ permits: undefined })),
    rules: [
      'grants no more permits than the limit',
      'never has more holders than permits under heavy contention',
      'the smallest `permits` value among the current holders applies',
      'a released permit goes to a waiter',
      'a permit that is released with `keepMs` stays taken for that time',
    ],
  },
  'a smaller `permits` value of another holder is ignored': {
    fault: sharedRequestFault(({ permits }) => ({ permits: permits && 3 })),
    rules: ['the smallest `permits` value among the current holders applies'],
  },
  '`keepMs` is ignored for permits': {
    fault: sharedHoldFault((hold) => ({ release: ({ used }) => hold.release({ used }) })),
    rules: ['a permit that is released with `keepMs` stays taken for that time'],
  },
  'abandon does not release shared holds': {
    fault: sharedClientFault(() => ({ abandon: () => Promise.resolve() })),
    rules: ['abandon releases only the shared hold of the given owner'],
  },
  'a released permit wakes no waiter': {
    fault: sharedClientFault(() => ({ freed: never })),
    rules: ['a released permit goes to a waiter'],
  },
  'every waiter is treated as a shared waiter': {
    fault: sharedClientFault((base) => ({
      freed: (key, signal, since) => freed(base, key, signal, since, { mode: 'shared' }),
    })),
    rules: ['later shared requests do not overtake an exclusive waiter'],
  },
  'a cancelled exclusive waiter still blocks shared requests': {
    fault: sharedClientFault((base) => ({
      freed: (key, signal, ...args) => {
        const aborted = new Promise<void>((resolve) => {
          signal.addEventListener('abort', () => {
            resolve();
          });
        });
        return Promise.race([aborted, freed(base, key, new AbortController().signal, ...args)]);
      },
    })),
    rules: ['a cancelled exclusive waiter no longer blocks shared requests'],
  },
};
