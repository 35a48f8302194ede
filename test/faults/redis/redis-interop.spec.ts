import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClientSettings } from '../../support/lock-clients/lock-process.js';
import { LockProcessPool } from '../../support/lock-clients/lock-process-pool.js';
import { type Server, startServer } from '../../support/servers/start-server.js';

const WORKERS = 2;
const TIMES = 20;
const RETRY_MS = 10;
const FLEET = ['nestjs-locked', 'nestjs-locked', 'redlock', 'redis-semaphore', 'redis-py', 'redis-py'] as const;

describe('one key shared with other lock libraries', () => {
  let server: Server;
  let folder: string;
  let processes: LockProcessPool;

  beforeAll(async () => {
    server = await startServer('redis');
    processes = new LockProcessPool(server.url);
  }, 120_000);
  afterAll(async () => {
    await processes.stop();
    await server.stop();
  });
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-interop-'));
  });
  afterEach(async () => {
    await processes.returnAll();
    await rm(folder, { recursive: true });
  });

  /** Lets every client append its name to a file under the lock. Returns the names in order. */
  async function appendNames(fleet: readonly Omit<ClientSettings, 'url'>[]): Promise<string[]> {
    const file = join(folder, 'signed');
    await writeFile(file, '');
    const work = { key: 'shared', file, workers: WORKERS, times: TIMES };
    await Promise.all((await processes.borrow(...fleet)).map((client) => client.appendName(work)));
    return (await readFile(file, 'utf8')).split('\n').slice(0, -1);
  }

  it.each([{}, { foreignRetry: RETRY_MS }, { compat: 'redlock' as const }])('loses no update: %j', async (mode) => {
    const names = await appendNames(
      FLEET.map((client) => (client === 'nestjs-locked' ? { client, ...mode } : { client, retryMs: RETRY_MS })),
    );
    const expected = FLEET.flatMap((client) => Array.from({ length: WORKERS * TIMES }, () => client));
    expect(names.toSorted()).toEqual(expected.toSorted());
    // The result only proves something if the clients took turns.
    const handoffs = names.filter((client, i) => i > 0 && client !== names[i - 1]);
    expect(handoffs.length).toBeGreaterThan(WORKERS * TIMES);
    expect(new Set(handoffs).size).toBe(new Set(FLEET).size);
  });

  it('loses updates without a lock', async () => {
    const names = await appendNames(FLEET.map(() => ({ client: 'none' })));
    expect(names.length).toBeLessThan(FLEET.length * WORKERS * TIMES);
  });
});
