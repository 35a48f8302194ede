import { randomUUID } from 'node:crypto';
import { loadBackend } from '../../lib/backends/backend.loader.js';
import { systemClock } from '../../lib/core/time/clock.js';
import { captureWarnings } from '../support/capture-warnings.js';
import { Lockers } from '../support/cli/lockers.js';
import { FakeCache } from '../support/core/fake-cache.js';
import { IS_FULL_RUN } from '../support/rounds.js';
import { type Server, startServer } from '../support/servers/start-server.js';

const warnings = captureWarnings();
const SERVERS = IS_FULL_RUN ? (['postgres', 'mariadb', 'redis'] as const) : (['redis'] as const);

describe.each(SERVERS)('%s: refresh() behind another holder', (name) => {
  const lockers = new Lockers();
  const backendOptions = name === 'redis' ? {} : { createTable: true };
  let server: Server;
  beforeAll(async () => {
    server = await startServer(name);
  }, 120_000);
  afterEach(() => lockers.stop());
  afterAll(() => server.stop());

  it('loads once, without a warning, if the holder left no trace in the cache and its lease expired', async () => {
    const key = randomUUID();
    const instances = [];
    for (let count = 0; count < 4; count++) instances.push(await lockers.open(server.url, {}, backendOptions));
    for (const instance of instances) await instance.ping();

    // Imitates a process of any release that dies right after its grant: nothing renews or releases this hold.
    const dead = await loadBackend(server.url, backendOptions);
    const request = { key: `${key}#refresh`, owner: randomUUID(), leaseMs: 10_000, turns: 1, mayWait: false };
    const hold = await dead.acquire({ ...request, mode: 'exclusive', signal: new AbortController().signal });
    await dead.close?.();
    expect(hold).toHaveProperty('first');

    const cache = new FakeCache(systemClock);
    let loads = 0;
    const load = async (): Promise<number> => {
      const number = ++loads;
      await new Promise((resolve) => setTimeout(resolve, 300));
      return number;
    };
    const options = { fresh: '5m', wait: '1m' } as const;
    const values = await Promise.all(instances.map((instance) => instance.refresh(cache, key, options, load)));
    expect([values, warnings]).toEqual([[1, 1, 1, 1], []]);
  }, 120_000);
});
