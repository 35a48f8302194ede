import { Redis } from 'ioredis';
import type { LockProcess } from '../../support/lock-clients/lock-process.js';
import { LockProcessPool } from '../../support/lock-clients/lock-process-pool.js';
import { oneInQuickRun } from '../../support/rounds.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { FOREIGN_CLIENTS } from './foreign-clients.js';

/** The options of this library. */
const MODES = [{}, { foreignRetry: 50 }, { compat: 'redlock' }] as const;

describe('locks held by other libraries', () => {
  let server: Server;
  let admin: Redis;
  let processes: LockProcessPool;

  beforeAll(async () => {
    server = await startServer('redis');
    processes = new LockProcessPool(server.url);
    admin = new Redis(server.url);
  }, 120_000);
  afterAll(async () => {
    await processes.stop();
    admin.disconnect();
    await server.stop();
  });
  beforeEach(() => admin.flushall());
  afterEach(() => processes.returnAll());

  describe.each(FOREIGN_CLIENTS)('%j', (foreignClient) => {
    it.each(oneInQuickRun(FOREIGN_CLIENTS.indexOf(foreignClient), MODES))(
      'and this library exclude each other, with options %j',
      async (mode) => {
        const [ours, theirs] = (await processes.borrow({ client: 'nestjs-locked', ...mode }, foreignClient)) as [
          LockProcess,
          LockProcess,
        ];
        expect(await theirs.acquire('k', 0)).toBe(true);
        expect(await ours.acquire('k', 0)).toBe(false);
        expect(await ours.acquire('another', 0)).toBe(true);
        await theirs.release('k');

        expect(await ours.acquire('k', 0)).toBe(true);
        expect(await theirs.acquire('k', 0)).toBe(false);
        expect(await theirs.acquire('a third', 0)).toBe(true);
        await ours.release('k');
        expect(await theirs.acquire('k', 5_000)).toBe(true);
      },
    );
  });
});
