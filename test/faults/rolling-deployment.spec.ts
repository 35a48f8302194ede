import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { Lockers } from '../support/cli/lockers.js';
import { startRedis } from '../support/servers/redis-server.js';
import { pollUntil } from '../support/timing/poll-until.js';

it('finishes a tick after three replicas have shut down gracefully during its run', async () => {
  const server = await startRedis();
  const lockers = new Lockers();
  const replicas: ChildProcess[] = [];
  const dueAnHourAgo = `0 ${(new Date().getUTCHours() + 23) % 24} * * *`;
  try {
    const observer = await lockers.open(server.url);
    await observer.backend.marks!.replace('settle', undefined, '{"settled":"2020-01-01T00:00:00Z"}');
    for (let i = 0; i < 4; i++) {
      replicas.at(-1)?.kill('SIGTERM');
      const replica = fork('test/faults/rolling-deployment.child.mjs', [server.url, dueAnHourAgo], { execArgv: [] });
      replicas.push(replica);
      const [message] = (await once(replica, 'message', { signal: AbortSignal.timeout(40_000) })) as unknown[];
      expect(message).toBe('running');
    }
    replicas.at(-1)!.send('finish');
    await pollUntil('the tick is done', async () => (await observer.jobStatus('settle')).lastRun?.outcome === 'done');
  } finally {
    for (const replica of replicas) replica.kill('SIGKILL');
    await lockers.stop();
    await server.stop();
  }
}, 180_000);
