import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Hold, LockBackend } from '../../../lib/core/contract/backend.js';
import { clientFault, type Fault, type Faults, freed, overrideHolds, never } from './fault.js';

/** A fault that maps different keys to the same key. */
function keyFoldingFault(fold: (key: string) => string): Fault {
  return clientFault((base) => ({ acquire: (request) => base.acquire({ ...request, key: fold(request.key) }) }));
}
const distinctKeyRules = ['treats edge-case keys as distinct'];

export const generalFaults: Faults = {
  'abandon does nothing': {
    fault: clientFault(() => ({ abandon: () => Promise.resolve() })),
    rules: ['tokens increase after an abandoned hold', 'abandon releases the hold of the given owner'],
  },
  'abandon always rejects': {
    fault: clientFault(() => ({ abandon: () => Promise.reject(new Error('nothing to abandon')) })),
    rules: ['abandon succeeds if the owner holds nothing'],
  },
  'abandon frees the key regardless of its owner': {
    fault: clientFault((base) => {
      const last = new Map<string, Hold>();
      const acquire = overrideHolds(base, (hold, { key }) => (last.set(key, hold), {}));
      return {
        acquire,
        abandon: (key) => (last.get(key)?.release({ used: 1 }) ?? Promise.resolve()).then(() => undefined),
      };
    }),
    rules: ['abandon does not affect other owners'],
  },
  '`freed` never fires': {
    fault: clientFault(() => ({ freed: never })),
    rules: [
      'a release wakes the waiters of every client',
      'a release immediately after the call to `freed` wakes the waiter',
      'a release with `keepMs` wakes the waiter, and so does a later release',
      'resolves immediately if the key is already free',
      'settles when its signal aborts, and removes its abort listener',
      'removes its abort listener after a wake-up',
      'wakes the waiters of edge-case keys',
    ],
  },
  '`freed` subscribes late and does not check the key again': {
    fault: clientFault((base) => {
      const releases = new EventEmitter();
      return {
        acquire: overrideHolds(base, (hold, { key }) => ({
          release: (releaseRequest) => (releases.emit(key), hold.release(releaseRequest)),
        })),
        freed: async (key) => {
          await sleep(5);
          await once(releases, key);
        },
      };
    }),
    rules: [
      'a release immediately after the call to `freed` wakes the waiter',
      'resolves immediately if the key is already free',
    ],
  },
  '`freed` wakes only one of several waiters': {
    fault: clientFault((base) => {
      const waitingKeys = new Set<string>();
      return {
        freed: (key, signal) => (waitingKeys.has(key) ? never() : (waitingKeys.add(key), freed(base, key, signal))),
      };
    }),
    rules: ['a release wakes the waiters of every client'],
  },
  '`freed` always resolves immediately': {
    fault: clientFault(() => ({ freed: () => Promise.resolve() })),
    rules: ['does not keep waking a waiter while the key is held'],
  },
  '`freed` leaves a listener on its signal': {
    fault: clientFault((base) => ({
      freed: (key, signal) => {
        signal.addEventListener('abort', () => undefined);
        return freed(base, key, signal);
      },
    })),
    rules: [
      'settles when its signal aborts, and removes its abort listener',
      'removes its abort listener after a wake-up',
    ],
  },
  'a ping fails': {
    fault: clientFault(() => ({ ping: () => Promise.reject(new Error('no reply')) })),
    rules: ['responds to a ping'],
  },
  'a client cannot be used again after it is closed': {
    fault: clientFault((base) => {
      let closed = false;
      return {
        close: () => {
          closed = true;
          return Promise.resolve();
        },
        ping: () => (closed ? Promise.reject(new Error('closed')) : base.ping()),
      };
    }),
    rules: ['can be closed twice and then used again'],
  },
  'closing a client releases the holds of other clients': {
    fault: clientFault((base) => {
      const granted: Hold[] = [];
      const acquire: LockBackend['acquire'] = overrideHolds(base, (hold) => (granted.push(hold), {}));
      return {
        acquire,
        close: () => Promise.all(granted.map((hold) => hold.release({ used: 1 }))).then(() => undefined),
      };
    }),
    rules: ['closing a client does not affect the holds of other clients'],
  },
  'released keys leave data behind': {
    fault: clientFault((base) => ({
      acquire: overrideHolds(base, (_, request) =>
        base.acquire({ ...request, key: `counter of ${request.key}` }).then(() => ({})),
      ),
    })),
    rules: ['leaves no data behind after releasing 1,000 keys'],
  },
  'keys are case-insensitive': { fault: keyFoldingFault((key) => key.toLowerCase()), rules: distinctKeyRules },
  'keys are accent-insensitive': {
    fault: keyFoldingFault((key) => key.normalize('NFD').replace(/(\S)\p{M}/gu, '$1')),
    rules: distinctKeyRules,
  },
  'trailing spaces in keys are ignored': {
    fault: keyFoldingFault((key) => key.replace(/ +$/, '')),
    rules: distinctKeyRules,
  },
  'keys are normalised to NFC': { fault: keyFoldingFault((key) => key.normalize('NFC')), rules: distinctKeyRules },
  'keys are normalised to NFKC': { fault: keyFoldingFault((key) => key.normalize('NFKC')), rules: distinctKeyRules },
  'numeric keys are compared as numbers': {
    fault: keyFoldingFault((key) => (key.trim() !== '' && Number.isFinite(Number(key)) ? String(Number(key)) : key)),
    rules: distinctKeyRules,
  },
  'keys are normalised as paths': {
    fault: keyFoldingFault((key) => new URL(`file:///${encodeURI(key)}`).pathname),
    rules: distinctKeyRules,
  },
  'keys are truncated to 255 bytes': {
    fault: keyFoldingFault((key) => Buffer.from(key).subarray(0, 255).toString('latin1')),
    rules: distinctKeyRules,
  },
  'characters outside the BMP are replaced in keys': {
    fault: keyFoldingFault((key) => key.replace(/[\u{10000}-\u{10ffff}]/gu, '\ufffd')),
    rules: distinctKeyRules,
  },
};
