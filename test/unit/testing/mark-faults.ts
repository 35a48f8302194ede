import type { LockBackend } from '../../../lib/core/contract/backend.js';
import type { MarkStore } from '../../../lib/core/contract/marks.js';
import { clientFault, type Fault, type Faults } from './fault.js';

/** Clients whose marks are sound but for what changes. */
function marks(changes: (sound: MarkStore, store: LockBackend) => Partial<MarkStore>): Fault {
  return clientFault((store) => {
    const sound = store.marks!;
    return {
      marks: {
        read: (key) => sound.read(key),
        replace: (key, ...change) => sound.replace(key, ...change),
        ...changes(sound, store),
      },
    };
  });
}

/** Puts the text whatever stands there. */
async function overwrite(sound: MarkStore, key: string, text: string, keepMs?: number): Promise<boolean> {
  while (!(await sound.replace(key, (await sound.read(key)).text, text, keepMs)));
  return true;
}

export const markFaults: Faults = {
  'a mark tells the seconds for ms': {
    fault: marks((sound) => ({
      read: async (key) => {
        const { text, now } = await sound.read(key);
        return { text, now: Math.floor(now / 1000) };
      },
    })),
    rules: ['a key has no mark at first, and the store tells its time'],
  },
  'a mark is put whatever stands there': {
    fault: marks((sound) => ({ replace: (key, _expected, text, keepMs) => overwrite(sound, key, text, keepMs) })),
    rules: ['puts a mark only where the expected one stands', 'of many who put a mark at once, one does'],
  },
  'a mark that was put already is refused': {
    fault: marks((sound) => ({
      replace: async (key, expected, text, keepMs) => {
        const { text: found } = await sound.read(key);
        return found === expected && (await sound.replace(key, expected, text, keepMs));
      },
    })),
    rules: ['answers a repeated call as the first one'],
  },
  'marks are compared without case': {
    fault: marks((sound) => ({
      replace: async (key, expected, text, keepMs) => {
        const { text: found } = await sound.read(key);
        const isMeant = found?.toLowerCase() === expected?.toLowerCase();
        return await sound.replace(key, isMeant ? found : expected, text, keepMs);
      },
    })),
    rules: ['keeps the longest text as it is'],
  },
  'a release forgets the mark': {
    fault: (store) => {
      const forgotten = new Set<string>();
      return clientFault((sound) => ({
        marks: {
          read: async (key) => {
            const read = await sound.marks!.read(key);
            return forgotten.has(key) ? { ...read, text: undefined } : read;
          },
          replace: (key, ...change) => sound.marks!.replace(key, ...change),
        },
        acquire: async (request) => {
          const answer = await sound.acquire(request);
          if ('busy' in answer) return answer;
          const release = answer.release.bind(answer);
          return {
            ...answer,
            release: (how) => {
              forgotten.add(request.key);
              return release(how);
            },
          };
        },
      }))(store);
    },
    rules: ['a lock and the mark of its key do not touch each other'],
  },
  'a mark is kept for ever': {
    fault: marks((sound) => ({ replace: (key, expected, text) => sound.replace(key, expected, text) })),
    rules: ['forgets a mark after the time that it is to be kept'],
  },
  'the marks of keys that look alike are one': {
    fault: marks((sound) => ({
      read: (key) => sound.read(key.toLowerCase()),
      replace: (key, ...change) => sound.replace(key.toLowerCase(), ...change),
    })),
    rules: ['keeps the marks of hostile keys apart'],
  },
  'marks end with the connection': {
    fault: (store) => {
      let isClosed = false;
      return clientFault((sound) => ({
        close: () => {
          isClosed = true;
          return Promise.resolve();
        },
        marks: {
          read: async (key) => ({ ...(await sound.marks!.read(key)), ...(isClosed && { text: undefined }) }),
          replace: (key, ...change) => sound.marks!.replace(key, ...change),
        },
      }))(store);
    },
    rules: ['marks outlive the connection'],
  },
};
