// Reads the counter under a shared lock while other processes increment it. Started by counter-processes.ts.
import { Locker } from 'nestjs-locked/core';
import { readFromFile } from './count-in-file.mjs';
import { openBackend } from './open-backend.mjs';

const locks = new Locker(await openBackend(process.argv[2]), { lease: '5s', wait: '60s' });
const stats = await readFromFile((key, work) => locks.using(key, { mode: 'shared' }, work));
await locks.close();
process.stdout.write(JSON.stringify(stats));
