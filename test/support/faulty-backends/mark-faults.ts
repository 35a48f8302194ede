import type { LockBackend } from '../../../lib/core/contract/backend.js';
import type { MarkStore } from '../../../lib/core/contract/marks.js';
import { clientFault, type Fault, type Faults } from './fault.js';

/** A fault that overrides members of the client's `marks`. */
function markFault(overrides: (base: MarkStore, backend: LockBackend) => Partial<MarkStore>): Fault {
  return clientFault((backend) => {
    const base = backend.marks!;
    return {
      marks: {
        read: (key) => base.read(key),
        replace: (key, ...args) => base.replace(key, ...args),
        ...overrides(base, backend),
      },
    };
  });
}

/** Writes the text regardless of the current mark. */
async function overwrite(base: MarkStore, key: string, text: string, keepMs?: number): Promise<boolean> {
  while (!(await base.replace(key, (await base.read(key)).text, text, keepMs)));
  return true;
}

export const markFaults: Faults = {
  'reading a mark returns the time in seconds instead of ms': {
    fault: markFault((base) => ({
      read: async (key) => {
        const { text, now } = await base.read(key);
        return { text, now: Math.floor(now / 1000) };
      },
    })),
    rules: ['reading a new key returns no mark and the current time of the backend'],
  },
  '`replace` ignores the expected text': {
    fault: markFault((base) => ({ replace: (key, _expected, text, keepMs) => overwrite(base, key, text, keepMs) })),
    rules: [
      'replaces a mark only if it has the expected text',
      'exactly one of many concurrent `replace` calls succeeds',
    ],
  },
  'a retried `replace` returns false': {
    fault: markFault((base) => ({
      replace: async (key, expected, text, keepMs) => {
        const { text: found } = await base.read(key);
        return found === expected && (await base.replace(key, expected, text, keepMs));
      },
    })),
    rules: ['a retried `replace` returns the same result'],
  },
  'marks are compared case-insensitively': {
    fault: markFault((base) => ({
      replace: async (key, expected, text, keepMs) => {
        const { text: found } = await base.read(key);
        const matches = found?.toLowerCase() === expected?.toLowerCase();
        return await base.replace(key, matches ? found : expected, text, keepMs);
      },
    })),
    rules: ['stores a text of the maximum length unchanged'],
  },
  'a release deletes the mark': {
    fault: (backend) => {
      const forgotten = new Set<string>();
      return clientFault((base) => ({
        marks: {
          read: async (key) => {
            const read = await base.marks!.read(key);
            return forgotten.has(key) ? { ...read, text: undefined } : read;
          },
          replace: (key, ...args) => base.marks!.replace(key, ...args),
        },
        acquire: async (request) => {
          const result = await base.acquire(request);
          if ('busy' in result) return result;
          const release = result.release.bind(result);
          return {
            ...result,
            release: (releaseRequest) => {
              forgotten.add(request.key);
              return release(releaseRequest);
            },
          };
        },
      }))(backend);
    },
    rules: ['the lock and the mark of a key are independent'],
  },
  'a mark never expires': {
    fault: markFault((base) => ({ replace: (key, expected, text) => base.replace(key, expected, text) })),
    rules: ['a mark expires after `keepMs`'],
  },
  'keys that differ only in case share a mark': {
    fault: markFault((base) => ({
      read: (key) => base.read(key.toLowerCase()),
      replace: (key, ...args) => base.replace(key.toLowerCase(), ...args),
    })),
    rules: ['keeps separate marks for edge-case keys'],
  },
  'marks are lost when the client closes': {
    fault: (backend) => {
      let isClosed = false;
      return clientFault((base) => ({
        close: () => {
          isClosed = true;
          return Promise.resolve();
        },
        marks: {
          read: async (key) => ({ ...(await base.marks!.read(key)), ...(isClosed && { text: undefined }) }),
          replace: (key, ...args) => base.marks!.replace(key, ...args),
        },
      }))(backend);
    },
    rules: ['marks outlive the connection'],
  },
};
