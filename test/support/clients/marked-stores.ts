import { setTimeout as sleep } from 'node:timers/promises';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import type { LockBackend } from '../../../lib/core/contract/backend.js';
import type { MarkStore } from '../../../lib/core/contract/marks.js';
import { memory } from '../../../lib/index.js';
import { serveMarks } from '../processes/marks-server.js';
import { STORE_NAMES, STORES, type StoreName } from '../../integration/security/stores.js';

const LONGEST_WAY_MS = 5;

/** A store of one spec's own, as two processes see it. */
export interface MarkedStore {
  readonly one: MarkStore;
  readonly two: MarkStore;
  /** For further processes: marks-counter.child.mjs. */
  readonly url: string;
  stop(): Promise<void>;
}

/** For `describe.each`. */
export const MARKED_STORES = (['memory', ...STORE_NAMES] as const).map((name) => ({ name, start: () => start(name) }));

async function start(name: StoreName | 'memory'): Promise<MarkedStore> {
  if (name === 'memory') {
    const marks = late(marksOf(memory()));
    return { one: marks, two: marks, ...(await serveMarks(marks)) };
  }
  const store = await STORES[name]();
  const [one, two] = [await loadBackend(store.url), await loadBackend(store.url)];
  const stop = async (): Promise<void> => {
    await Promise.all([one.close?.(), two.close?.()]);
    await store.stop();
  };
  return { one: marksOf(one), two: marksOf(two), url: store.url, stop };
}

function marksOf({ name, marks }: LockBackend): MarkStore {
  if (marks) return marks;
  throw new Error(`${name} has no marks`);
}

/**
 * As over a network: otherwise all callers of one moment would take each step together, and nobody would be overtaken. As a
 * database does, it looks at the mark again for its answer.
 */
function late(marks: MarkStore): MarkStore {
  const travel = (): Promise<void> => sleep(LONGEST_WAY_MS * Math.random());
  return {
    read: async (key) => {
      await travel();
      const mark = await marks.read(key);
      await travel();
      return mark;
    },
    replace: async (key, expected, text, keepMs) => {
      await travel();
      await marks.replace(key, expected, text, keepMs);
      await travel();
      return (await marks.read(key)).text === text;
    },
  };
}
