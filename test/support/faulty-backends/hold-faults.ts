import { setTimeout as sleep } from 'node:timers/promises';
import { type Hold, isBusy } from '../../../lib/core/contract/backend.js';
import { deadlineOf } from '../../../lib/core/contract/deadline.js';
import { clientFault, type Faults, overrideHolds, holdFault, renew } from './fault.js';

export const holdFaults: Faults = {
  'release ignores the owner': {
    fault: clientFault((base) => {
      const last = new Map<string, Hold>();
      return {
        acquire: overrideHolds(base, (hold, { key }) => {
          last.set(key, hold);
          return { release: (releaseRequest) => last.get(key)?.release(releaseRequest) ?? Promise.resolve(false) };
        }),
      };
    }),
    rules: [
      'an expired key is free for others, and its former holder cannot renew or release it',
      'a second release changes nothing',
      'abandon releases the hold of the given owner',
    ],
  },
  'leases never expire': {
    fault: clientFault((base) => ({ acquire: (request) => base.acquire({ ...request, leaseMs: 86_400_000 }) })),
    rules: [
      'reports an accurate `remainingMs`, if it reports one',
      'tokens increase after an expired lease, past all of its tokens',
      'an expired key is free for others, and its former holder cannot renew or release it',
      'an expired hold cannot be renewed, even if the key is still free',
      'an expired hold cannot be released, even if the key is still free',
    ],
  },
  'a renewal revives an expired hold': {
    fault: clientFault((base) => ({
      acquire: overrideHolds(base, (hold, request) => ({
        renew: async (leaseMs) => {
          const renewed = await renew(hold, leaseMs);
          if (renewed !== false) return renewed;
          const again = await base.acquire({ ...request, leaseMs });
          return isBusy(again) ? false : again.deadline;
        },
      })),
    })),
    rules: ['an expired hold cannot be renewed, even if the key is still free', 'a released hold cannot be renewed'],
  },
  'a renewal does nothing': {
    fault: holdFault(() => ({ renew: (leaseMs) => Promise.resolve(deadlineOf(performance.now(), leaseMs)) })),
    rules: [
      'a renewal extends the lease in the backend and returns the new deadline',
      'regular renewals keep the key held beyond the original lease',
      'a released hold cannot be renewed',
    ],
  },
  'deadlines are computed from the time of the reply': {
    fault: clientFault((base) => {
      const seenKeys = new Set<string>();
      return {
        acquire: overrideHolds(base, async (hold, { key, leaseMs }) => {
          // Delay only the first reply. Delaying the next caller's reply too would hide the overlap.
          if (!seenKeys.has(key)) await sleep(60);
          seenKeys.add(key);
          return {
            deadline: deadlineOf(performance.now(), leaseMs),
            renew: async (renewedMs) => {
              const renewed = await renew(hold, renewedMs);
              await sleep(60);
              return renewed !== false && deadlineOf(performance.now(), renewedMs);
            },
          };
        }),
      };
    }),
    rules: [
      'the deadline is before the expiry in the backend, even if the reply is late',
      'a renewal extends the lease in the backend and returns the new deadline',
    ],
  },
  'a retried acquire reports a new deadline without extending the lease': {
    fault: holdFault((_, { leaseMs }) => ({ deadline: deadlineOf(performance.now(), leaseMs) })),
    rules: ['the deadline of a retried request is before the expiry in the backend'],
  },
  'a new hold is already at its deadline': {
    fault: holdFault(() => ({ deadline: performance.now() })),
    rules: ['the deadline of a new hold is more than half a lease away'],
  },
  'a release frees nothing': {
    fault: holdFault(() => ({ release: () => Promise.resolve(true) })),
    rules: [
      'a release frees the key immediately',
      'an owner can acquire the key again after releasing it',
      'treats edge-case keys as distinct',
      'leaves no data behind after releasing 1,000 keys',
    ],
  },
  'a successful release returns false': {
    fault: holdFault((hold) => ({ release: async (releaseRequest) => (await hold.release(releaseRequest)) && false })),
    rules: [
      'grants a free key',
      'a release frees the key immediately',
      'closing a client does not affect the holds of other clients',
    ],
  },
  'a release of an ended hold returns true': {
    fault: holdFault((hold) => ({ release: async (releaseRequest) => (await hold.release(releaseRequest)) || true })),
    rules: [
      'an expired key is free for others, and its former holder cannot renew or release it',
      'an expired hold cannot be released, even if the key is still free',
      'a second release changes nothing',
    ],
  },
  '`keepMs` is ignored': {
    fault: holdFault((hold) => ({ release: ({ used }) => hold.release({ used }) })),
    rules: [
      '`keepMs` blocks the key for every owner, then frees it',
      '`keepMs` may be longer than the lease',
      'a key that is blocked by `keepMs` cannot be renewed, released or abandoned',
    ],
  },
  '`keepMs` renews the hold instead of releasing it': {
    fault: holdFault((hold) => ({
      release: async ({ used, keepMs = 0 }) =>
        keepMs > 0 ? (await renew(hold, keepMs)) !== false : hold.release({ used }),
    })),
    rules: [
      '`keepMs` blocks the key for every owner, then frees it',
      'a key that is blocked by `keepMs` cannot be renewed, released or abandoned',
      'a release with `keepMs` wakes the waiter, and so does a later release',
    ],
  },
  '`keepMs` blocks the key indefinitely': {
    fault: holdFault((hold) => ({
      release: (releaseRequest) =>
        hold.release(releaseRequest.keepMs === undefined ? releaseRequest : { ...releaseRequest, keepMs: 86_400_000 }),
    })),
    rules: ['`keepMs` blocks the key for every owner, then frees it', 'tokens increase after a release with `keepMs`'],
  },
};
