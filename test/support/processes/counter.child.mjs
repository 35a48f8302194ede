// Increments a counter in a file that only the lock protects. Started by counter-processes.ts.
import { Locker } from 'nestjs-locked/core';
import { countInFile } from './count-in-file.mjs';
import { openBackend } from './open-backend.mjs';

const locks = new Locker(await openBackend(process.argv[2]), { lease: '5s', wait: '60s' });
const grants = await countInFile((key, work) => locks.using(key, work));
await locks.close();
process.stdout.write(JSON.stringify(grants));
