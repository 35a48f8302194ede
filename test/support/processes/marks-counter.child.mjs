// Like counter.child.mjs, but uses the locks that this package provides to `@nestjs/locks`. Started by
// counter-processes.ts.
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { loadBackend } from '../../../dist/compiled/backends/backend.loader.js';
import { MarkLocks } from '../../../dist/compiled/nest/nestjs-locks/mark-locks.js';
import { random } from './child-random.mjs';
import { countInFile } from './count-in-file.mjs';

const LEASE_MS = 10_000;
/** Twelve callers poll concurrently. The pause keeps the backend responsive for the holder. */
const MAX_PAUSE_MS = 100;

const [url] = process.argv.slice(2);
const backend = url.startsWith('http:') ? { marks: createHttpMarkStore(url) } : await loadBackend(url);
const locks = new MarkLocks(backend.marks, '');

/** A client for the in-memory marks of the spec's process. See marks-server.ts. */
function createHttpMarkStore(address) {
  const post = async (...call) => (await fetch(address, { method: 'POST', body: JSON.stringify(call) })).json();
  return { read: (...args) => post('read', ...args), replace: (...args) => post('replace', ...args) };
}

async function using(key, work) {
  const owner = randomUUID();
  for (;;) {
    const result = await locks.acquire(key, owner, LEASE_MS);
    if (result.acquired) {
      await work({ token: result.fencingToken });
      if (!(await locks.release(key, owner))) throw new Error('The lock was lost.');
      return;
    }
    await pause(MAX_PAUSE_MS * random());
  }
}

const grants = await countInFile(using);
await backend.close?.();
process.stdout.write(JSON.stringify(grants));
