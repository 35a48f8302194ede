import { Lockers } from '../support/cli/lockers.js';
import { Child } from '../support/processes/child.js';
import { startRedis } from '../support/servers/redis-server.js';
import { pollUntil } from '../support/timing/poll-until.js';

it('finishes a tick after three replicas have shut down gracefully during its run', async () => {
  const server = await startRedis();
  const lockers = new Lockers();
  const replicas: Child[] = [];
  const dueAnHourAgo = `0 ${(new Date().getUTCHours() + 23) % 24} * * *`;
  try {
    const observer = await lockers.open(server.url);
    await observer.backend.marks!.replace('settle', undefined, '{"settled":"2020-01-01T00:00:00Z"}');
    for (let i = 0; i < 4; i++) {
      replicas.at(-1)?.kill('SIGTERM');
      const replica = new Child('test/faults/rolling-deployment.child.mjs', [server.url, dueAnHourAgo]);
      replicas.push(replica);
      expect(await replica.receive({ timeoutMs: 40_000 })).toBe('running');
    }
    replicas.at(-1)!.send('finish');
    await pollUntil('the tick is done', async () => (await observer.jobStatus('settle')).lastRun?.outcome === 'done');
  } finally {
    await Promise.all(replicas.map((replica) => replica.stop()));
    await lockers.stop();
    await server.stop();
  }
}, 180_000);
