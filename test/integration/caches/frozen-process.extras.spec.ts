import { setTimeout as sleep } from 'node:timers/promises';
import { Child } from '../../support/processes/child.js';
import { isStopped } from '../../support/processes/signal-tree.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const LEASE_MS = 500;
/** Also longer than the second for which no reload follows a failed one. */
const FROZEN_MS = 1_500;

it('a process that is frozen between requests for longer than the lease gets newer values', async () => {
  const server = await startRedis();
  const child = new Child('test/integration/caches/frozen-process.child.mjs', [server.adminUrl, String(LEASE_MS)]);
  try {
    await child.receive();
    const versions: unknown[] = [];
    for (let request = 0; request < 5; request++) {
      child.send('request');
      child.kill('SIGCONT');
      versions.push(await child.receive());
      // If SIGCONT arrived before the child has stopped itself, the child would never resume.
      await pollUntil('the child has stopped', () => Promise.resolve(isStopped(child.pid)));
      await sleep(FROZEN_MS);
    }
    // Requests 2 and 4 start a reload, and requests 3 and 5 find that it was interrupted.
    expect(new Set(versions).size).toBeGreaterThanOrEqual(3);
  } finally {
    await child.stop();
    await server.stop();
  }
}, 120_000);
