import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { memory } from '../../../lib/backends/memory/index.js';
import { type Hold, isBusy } from '../../../lib/core/contract/backend.js';
import { clientFault, type Faults, overrideHolds, holdFault } from './fault.js';

export const grantFaults: Faults = {
  'every client has its own separate state': {
    fault: () => memory,
    rules: [
      'returns busy to every other owner while the key is held',
      'makes one attempt even if the signal is already aborted',
      'grants exactly one of many concurrent requests',
      'never has two holders under heavy contention',
      'abandon does not affect other owners',
      'treats edge-case keys as distinct',
    ],
  },
  'acquire checks and takes the key in separate steps': {
    fault: clientFault((base) => {
      const held = new Map<string, Hold>();
      const acquire = overrideHolds(base, (hold, { key }) => {
        held.set(key, hold);
        return { release: (releaseRequest) => (held.delete(key), hold.release(releaseRequest)) };
      });
      return {
        acquire: async (request) => {
          const free = !held.has(request.key);
          await setImmediate();
          if (free) await held.get(request.key)?.release({ used: 1 });
          return acquire(request);
        },
      };
    }),
    rules: ['grants exactly one of many concurrent requests', 'never has two holders under heavy contention'],
  },
  'acquire throws instead of returning busy': {
    fault: clientFault((base) => ({
      acquire: async (request) => {
        const result = await base.acquire(request);
        if (isBusy(result)) throw new Error('busy');
        return result;
      },
    })),
    rules: [
      'returns busy to every other owner while the key is held',
      'returns busy or queues the request for a held key, according to `waits`',
    ],
  },
  '`remainingMs` is always the full lease': {
    fault: clientFault((base) => ({
      acquire: async (request) => {
        const result = await base.acquire(request);
        return isBusy(result) ? { busy: true, remainingMs: request.leaseMs } : result;
      },
    })),
    rules: ['reports an accurate `remainingMs`, if it reports one'],
  },
  '`remainingMs` is always 0': {
    fault: clientFault((base) => ({
      acquire: async (request) => {
        const result = await base.acquire(request);
        return isBusy(result) ? { busy: true, remainingMs: 0 } : result;
      },
    })),
    rules: ['reports an accurate `remainingMs`, if it reports one'],
  },
  '`waits` is true but acquire does not wait': {
    fault: clientFault(() => ({ waits: true })),
    rules: ['returns busy or queues the request for a held key, according to `waits`'],
  },
  'acquire makes no attempt if the signal is aborted': {
    fault: clientFault((base) => ({
      acquire: (request) => (request.signal.aborted ? Promise.resolve({ busy: true }) : base.acquire(request)),
    })),
    rules: ['makes one attempt even if the signal is already aborted'],
  },
  'acquire leaves a listener on its signal': {
    fault: clientFault((base) => ({
      acquire: (request) => {
        request.signal.addEventListener('abort', () => undefined);
        return base.acquire(request);
      },
    })),
    rules: ['leaves no abort listener on the request signal'],
  },
  'a retried acquire is refused as busy': {
    fault: clientFault((base) => ({ acquire: (request) => base.acquire({ ...request, owner: randomUUID() }) })),
    rules: [
      'returns the same tokens when an owner retries its request',
      'returns the same tokens for concurrent requests of one owner',
    ],
  },
  'a retried acquire gets new tokens': {
    fault: clientFault((base) => {
      let retries = 0n;
      return { acquire: overrideHolds(base, (hold) => ({ first: hold.first + retries++ })) };
    }),
    rules: [
      'returns the same tokens when an owner retries its request',
      'returns the same tokens for concurrent requests of one owner',
    ],
  },
  'tokens restart with every hold': {
    fault: holdFault(() => ({ first: 1n })),
    rules: [
      'never has two holders under heavy contention',
      'tokens increase after a release, past the last used token',
      'tokens increase after an abandoned hold',
      'tokens increase after a release with `keepMs`',
      'tokens increase after idle keys are purged',
      'tokens increase after every client is closed',
      'an owner can acquire the key again after releasing it',
    ],
  },
  'the token counter is lost when a lease expires': {
    fault: clientFault((base) => {
      const counters = new Map<string, bigint>();
      return {
        acquire: overrideHolds(base, (hold, { key }) => {
          const first = counters.get(key) ?? 1n;
          counters.delete(key);
          return {
            first,
            release: (releaseRequest) => {
              counters.set(key, first + BigInt(releaseRequest.used));
              return hold.release(releaseRequest);
            },
          };
        }),
      };
    }),
    rules: [
      'tokens increase after an expired lease, past all of its tokens',
      'tokens increase after an abandoned hold',
    ],
  },
  'used tokens are reclaimed': {
    fault: holdFault((hold) => ({ release: (releaseRequest) => hold.release({ ...releaseRequest, used: 0 }) })),
    rules: ['tokens increase after idle keys are purged', 'tokens increase after every client is closed'],
  },
  'unused tokens are not reclaimed': {
    fault: holdFault((hold) => ({
      release: (releaseRequest) => hold.release({ ...releaseRequest, used: hold.count }),
    })),
    rules: ['unused tokens are reclaimed, so that tokens do not run ahead of the clock'],
  },
  'a hold has more tokens than were requested': {
    fault: holdFault((hold) => ({ count: hold.count + 1 })),
    rules: ['a hold has at least one token, and no more than were requested'],
  },
};
