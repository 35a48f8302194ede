import { setTimeout as sleep } from 'node:timers/promises';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import type { LockBackend } from '../../../lib/core/contract/backend.js';
import type { MarkStore } from '../../../lib/core/contract/marks.js';
import { memory } from '../../../lib/index.js';
import { serveMarks } from '../processes/marks-server.js';
import { createSeededRandom } from '../random.js';
import { SEED } from '../rounds.js';
import {
  DEDICATED_BACKEND_NAMES,
  DEDICATED_BACKENDS,
  type DedicatedBackendName,
} from '../security/dedicated-backends.js';

const MAX_LATENCY_MS = 5;
const random = createSeededRandom(SEED);

/** Two clients of one dedicated `MarkStore`, as two processes would have. */
export interface MarkStoreFixture {
  readonly first: MarkStore;
  readonly second: MarkStore;
  /** The URL for child processes (marks-counter.child.mjs). */
  readonly url: string;
  stop(): Promise<void>;
}

/** One entry per backend, for `describe.each`. */
export const MARK_STORE_FIXTURES = (['memory', ...DEDICATED_BACKEND_NAMES] as const).map((name) => ({
  name,
  start: () => start(name),
}));

async function start(name: DedicatedBackendName | 'memory'): Promise<MarkStoreFixture> {
  if (name === 'memory') {
    const marks = withLatency(getMarkStore(memory()));
    return { first: marks, second: marks, ...(await serveMarks(marks)) };
  }
  const server = await DEDICATED_BACKENDS[name]();
  const [one, two] = [await loadBackend(server.url), await loadBackend(server.url)];
  const stop = async (): Promise<void> => {
    await Promise.all([one.close?.(), two.close?.()]);
    await server.stop();
  };
  return { first: getMarkStore(one), second: getMarkStore(two), url: server.url, stop };
}

function getMarkStore({ name, marks }: LockBackend): MarkStore {
  if (marks) return marks;
  throw new Error(`The ${name} backend does not support marks.`);
}

/**
 * Adds random network latency. Without it, concurrent callers would run in lockstep and never overtake each other. Like
 * a database backend, `replace` reads the mark again to determine its result.
 */
function withLatency(marks: MarkStore): MarkStore {
  const delay = (): Promise<void> => sleep(MAX_LATENCY_MS * random());
  return {
    read: async (key) => {
      await delay();
      const mark = await marks.read(key);
      await delay();
      return mark;
    },
    replace: async (key, expected, text, keepMs) => {
      await delay();
      await marks.replace(key, expected, text, keepMs);
      await delay();
      return (await marks.read(key)).text === text;
    },
  };
}
