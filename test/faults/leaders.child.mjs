// Child process of leaders.spec.ts: a leader election candidate. While it is the leader, it reports this every 2 ms.
// Usage: node leaders.child.mjs <backend URL>
import { Locker } from 'nestjs-locked/core';
import { openBackend } from '../support/processes/open-backend.mjs';

/** Monotonic time in ms, comparable between the processes of this machine. */
const now = () => Number(process.hrtime.bigint()) / 1e6;

const locks = new Locker(await openBackend(process.argv[2]));
let fail = () => undefined;
void locks.lead('role', { lease: 300 }, async (lease) => {
  const token = String(lease.token);
  const reportIfLeader = () => {
    // Read the time before the check, because the process can be stopped between the two.
    const at = now();
    try {
      lease.assertHeld();
      process.send({ token, at });
    } catch {
      // This process is no longer the leader.
    }
  };
  reportIfLeader();
  const timer = setInterval(reportIfLeader, 2);
  try {
    await new Promise((resolve, reject) => {
      fail = () => reject(new Error('Failure requested by the spec.'));
      lease.signal.addEventListener('abort', resolve);
    });
  } finally {
    clearInterval(timer);
    process.send({ token, settledAt: now() });
  }
});

process.on('message', async (command) => {
  if (command === 'fail') fail();
  if (command !== 'close') return;
  await locks.close();
  process.disconnect();
});
