import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pollUntil } from '../../support/timing/poll-until.js';
import { QuorumFixture } from '../../support/fixtures/quorum.fixture.js';
import { LOCKER, type RedisServer } from '../../support/servers/redis-server.js';
import { runNode } from '../../support/processes/run-node.js';

const PROCESSES = 4;

/** Counts the connections that have authenticated as the locker user. */
function countClients(server: RedisServer): Promise<number> {
  return server.administer(async (admin) => {
    const clients = String(await admin.client('LIST'));
    return clients.split(`user=${LOCKER.username}`).length - 1;
  });
}

describe('a quorum of three Redis servers, used by several processes', () => {
  it('loses no increment of a counter that only the lock protects, while servers are killed and restarted', async () => {
    const fixture = await QuorumFixture.open();
    const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-quorum-'));
    const counter = join(folder, 'counter');
    const stop = join(folder, 'stop');
    const count = async (): Promise<number> => Number(await readFile(counter, 'utf8'));
    try {
      await writeFile(counter, '0');
      const args = [counter, stop, ...fixture.servers.map(({ url }) => url)];
      let failure: string | undefined;
      const children = Array.from({ length: PROCESSES }, async () => {
        const result = await runNode([join(process.cwd(), 'test/faults/redis/redis-quorum.child.mjs'), ...args]);
        if (result.code !== 0)
          failure ??= `A process exited with code ${String(result.code)} and this output: ${result.output}`;
        return result.output;
      });
      const until = async (description: string, condition: () => Promise<boolean>): Promise<void> => {
        await pollUntil(description, async () => failure !== undefined || (await condition()), 60_000);
        if (failure !== undefined) throw new Error(failure);
      };
      for (const number of [1, 2, 3] as const) {
        const before = await count();
        await until('the counter grows', async () => (await count()) > before + 20);
        await fixture.server(number).kill();
        await until('the counter grows while a server is down', async () => (await count()) > before + 40);
        await fixture.server(number).restart('kept');
        // Otherwise, a process that has not reconnected yet would see two servers down after the next kill.
        await until(
          'all processes have reconnected',
          async () => (await countClients(fixture.server(number))) >= PROCESSES,
        );
      }
      await writeFile(stop, '');
      const outputs = await Promise.all(children);
      expect(failure).toBeUndefined();
      const tokens = outputs.flatMap((output) => JSON.parse(output) as string[]);
      expect(await count()).toBe(tokens.length);
      expect(new Set(tokens).size).toBe(tokens.length);
    } finally {
      await writeFile(stop, '');
      await fixture.close();
      await rm(folder, { recursive: true, force: true });
    }
  }, 180_000);
});
