// Uses the public API that release 2228004 adds to 8c7f4f6. A change that requires editing this program breaks users.
import { useClaims } from './claims.js';
import { useCore } from './core.js';
import { useCustomBackends } from './custom-backends.js';
import { useMonitoring } from './monitoring.js';
import { useNest } from './nest.js';
import { useTransactions } from './transactions.js';

const folder = process.argv[2] ?? '.';
// The library's background timers do not keep the process alive.
const keepAlive = setInterval(() => undefined, 1_000);
await Promise.all([useClaims(), useCore(), useCustomBackends()]);
await useTransactions(folder);
await useMonitoring();
await useNest(folder);
clearInterval(keepAlive);
console.log('All of it works.');
