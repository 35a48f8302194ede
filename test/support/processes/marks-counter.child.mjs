// The same as counter.child.mjs, under the locks that `@nestjs/locks` gets from this package. Started by count-together.ts.
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { MarkLocks } from '../../../dist/lib/nest/nestjs-locks/mark-locks.js';
import { countInFile } from './count-in-file.mjs';
import { openStore } from './open-store.mjs';

const LEASE_MS = 10_000;
/** Twelve of them ask: the store is to be free for the one that works. */
const LONGEST_PAUSE_MS = 100;

const [url] = process.argv.slice(2);
const backend = url.startsWith('http:') ? { marks: served(url) } : await openStore(url);
const locks = new MarkLocks(backend.marks, '');

/** Marks in the memory of the process that runs the spec: marks-server.ts. */
function served(address) {
  const ask = async (...call) => (await fetch(address, { method: 'POST', body: JSON.stringify(call) })).json();
  return { read: (...args) => ask('read', ...args), replace: (...args) => ask('replace', ...args) };
}

async function using(key, work) {
  const owner = randomUUID();
  for (;;) {
    const answer = await locks.acquire(key, owner, LEASE_MS);
    if (answer.acquired) {
      await work({ token: answer.fencingToken });
      if (!(await locks.release(key, owner))) throw new Error('The lock was lost.');
      return;
    }
    await pause(LONGEST_PAUSE_MS * Math.random());
  }
}

const grants = await countInFile(using);
await backend.close?.();
process.stdout.write(JSON.stringify(grants));
