import { randomUUID } from 'node:crypto';
import type { AcquireRequest, Hold, LockBackend } from '../../../lib/core/contract/backend.js';
import { clientFault, type Fault, type Faults, freed, overrideHolds, never, renew } from './fault.js';

/** Clients that share keys soundly but for what changes. */
function sharing(changes: (sound: LockBackend) => Partial<LockBackend>): Fault {
  return clientFault((sound) => ({ shares: true, ...changes(sound) }));
}

/** Of requests for a share, something is changed before they are sent. */
function asking(change: (request: AcquireRequest) => Partial<AcquireRequest>): Fault {
  return sharing((sound) => ({
    acquire: (request) => sound.acquire(request.mode === 'shared' ? { ...request, ...change(request) } : request),
  }));
}

/** Of shared holds, something is changed. */
function holding(change: (hold: Hold, request: AcquireRequest) => Partial<Hold>): Fault {
  return sharing((sound) => ({
    acquire: overrideHolds(sound, (hold, request) => (request.mode === 'shared' ? change(hold, request) : {})),
  }));
}

export const sharedFaults: Faults = {
  'whoever shares a key has it alone': {
    fault: asking(() => ({ mode: 'exclusive' })),
    rules: ['several share a key, and nobody has it alone meanwhile'],
  },
  'a share keeps nobody away': {
    fault: asking(({ key }) => ({ key: `${key}:shared` })),
    rules: ['several share a key, and nobody has it alone meanwhile', 'abandon takes back a share, and no other'],
  },
  'tokens of shares are small': {
    fault: holding(() => ({ first: 1n })),
    rules: ['tokens grow over shared holds'],
  },
  'a repeated request is another share': {
    fault: asking(() => ({ owner: randomUUID() })),
    rules: ['gives a repeated request for a share the same hold'],
  },
  'who renews one share renews all': {
    fault: (store) => {
      const all: Hold[] = [];
      return holding((hold) => {
        all.push(hold);
        return {
          renew: async (leaseMs) => {
            const ends = await Promise.all(all.map((one) => renew(one, leaseMs)));
            return ends[all.indexOf(hold)] ?? false;
          },
        };
      })(store);
    },
    rules: ['a share ends by itself, whoever renews the others'],
  },
  'a share ends when the first one of them does': {
    fault: holding((hold) => ({ renew: () => Promise.resolve(hold.deadline) })),
    rules: ['a share that is renewed outlives the others'],
  },
  'permits are not counted': {
    fault: asking(() => ({ permits: undefined })),
    rules: [
      'grants no more permits than there are',
      'never has more holders than permits in a storm of attempts',
      'the smallest number of permits counts, as long as somebody holds one who names it',
      'a permit that is given back goes to who waits',
      'a permit that is kept stays taken for so long',
    ],
  },
  'each counts the permits that it names itself': {
    fault: asking(({ permits }) => ({ permits: permits && 3 })),
    rules: ['the smallest number of permits counts, as long as somebody holds one who names it'],
  },
  'a permit is not kept': {
    fault: holding((hold) => ({ release: ({ used }) => hold.release({ used }) })),
    rules: ['a permit that is kept stays taken for so long'],
  },
  'shares are not taken back': {
    fault: sharing(() => ({ abandon: () => Promise.resolve() })),
    rules: ['abandon takes back a share, and no other'],
  },
  'a permit that is given back wakes nobody': {
    fault: sharing(() => ({ freed: never })),
    rules: ['a permit that is given back goes to who waits'],
  },
  'whoever waits is taken for a reader': {
    fault: sharing((sound) => ({
      freed: (key, signal, since) => freed(sound, key, signal, since, { mode: 'shared' }),
    })),
    rules: ['who waits for the key alone is not passed over'],
  },
  'who gives up stands in the way': {
    fault: sharing((sound) => ({
      freed: (key, signal, ...wait) => {
        const left = new Promise<void>((resolve) => {
          signal.addEventListener('abort', () => {
            resolve();
          });
        });
        return Promise.race([left, freed(sound, key, new AbortController().signal, ...wait)]);
      },
    })),
    rules: ['who waits for the key alone and gives up is in nobody’s way'],
  },
};
