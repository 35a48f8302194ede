// Like counter.child.mjs, but also reads the counter under a shared lock and under a semaphore permit. Fails if the
// counter changes during a read. Started by counter-processes.ts.
import { readFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { countInFile } from './count-in-file.mjs';
import { openBackend } from './open-backend.mjs';

const [url, counter] = process.argv.slice(2);
const locks = new Locker(await openBackend(url), { lease: '5s', wait: '60s' });

async function read() {
  const before = await readFile(counter, 'utf8');
  await pause(2);
  const after = await readFile(counter, 'utf8');
  if (before === '' || after !== before) throw new Error(`Torn read: the counter was '${before}', then '${after}'.`);
}

const grants = await countInFile(async (key, work) => {
  if (key === 'counter') {
    await locks.using(key, { mode: 'shared' }, read);
    await locks.using(key, { permits: 2 }, read);
  }
  await locks.using(key, work);
});
await locks.close();
process.stdout.write(JSON.stringify(grants));
