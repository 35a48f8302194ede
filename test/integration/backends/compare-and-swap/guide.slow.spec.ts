import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { Redis } from 'ioredis';
import { compareAndSwapBackend } from '../../../../lib/backends/compare-and-swap/index.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { CONCURRENT_RUNNER } from '../../../support/rounds.js';
import { startServer } from '../../../support/servers/start-server.js';
import { redisAdapter } from './redis.adapter.js';

const server = await startServer('redis');
afterAll(() => server.stop());

it('the guide shows exactly the adapter that this spec runs', async () => {
  const adapter = await readFile(new URL('redis.adapter.ts', import.meta.url), 'utf8');
  expect(await readFile('docs/backends/custom-backends.md', 'utf8')).toContain(`\`\`\`ts\n${adapter}\`\`\`\n`);
});

describeLockBackend(
  'from the guide "Write your own backend", on a real Redis server',
  () => {
    const client = new Redis(server.url);
    const prefix = `test:${randomUUID()}:`;
    return Promise.resolve({
      open: () => compareAndSwapBackend(redisAdapter(client, prefix)),
      close: async () => {
        await client.quit();
      },
    });
  },
  CONCURRENT_RUNNER,
);
