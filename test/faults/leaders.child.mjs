// Stands for a role, and says all the time whether it leads: node leaders.child.mjs <url>. Started by leaders.spec.ts.
import { Locker } from 'nestjs-locked/core';
import { openStore } from '../support/processes/open-store.mjs';

/** One clock for all processes of this machine, in ms. */
const now = () => Number(process.hrtime.bigint()) / 1e6;

const locks = new Locker(await openStore(process.argv[2]));
let fail = () => undefined;
void locks.lead('role', { lease: 300 }, async (lease) => {
  const token = String(lease.token);
  const look = () => {
    // Before the look: the process may be stopped at any moment.
    const at = now();
    try {
      lease.assertHeld();
      process.send({ token, at });
    } catch {
      // It does not lead any more.
    }
  };
  look();
  const looking = setInterval(look, 2);
  try {
    await new Promise((resolve, reject) => {
      fail = () => reject(new Error('as it was told to'));
      lease.signal.addEventListener('abort', resolve);
    });
  } finally {
    clearInterval(looking);
    process.send({ token, settledAt: now() });
  }
});

process.on('message', async (order) => {
  if (order === 'fail') fail();
  if (order !== 'close') return;
  await locks.close();
  process.disconnect();
});
