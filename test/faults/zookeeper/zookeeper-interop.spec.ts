import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClientSettings, LockProcess } from '../../support/lock-clients/lock-process.js';
import { LockProcessPool } from '../../support/lock-clients/lock-process-pool.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { ZookeeperAdmin } from '../../support/clients/zookeeper-admin.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';
import { timeoutForRounds, rounds } from '../../support/rounds.js';

const RUNS = rounds('foreignRounds');
const MAX_RUNS = 10;
const WORKERS = 2;
const TIMES = 10;
const FLEET: readonly Omit<ClientSettings, 'url'>[] = [
  { client: 'nestjs-locked' },
  { client: 'nestjs-locked' },
  { client: 'curator' },
  { client: 'kazoo' },
];
const EXPECTED_NAMES = FLEET.flatMap(({ client }) => Array.from({ length: WORKERS * TIMES }, () => client));

describe('one ZooKeeper path shared by Node.js, Java and Python', () => {
  let server: ZookeeperServer;
  let admin: ZookeeperAdmin;
  let folder: string;
  let processes: LockProcessPool;
  let clients: readonly LockProcess[];

  beforeAll(async () => {
    server = await ZookeeperServer.start();
    processes = new LockProcessPool(server.url);
    admin = await ZookeeperAdmin.connect(server.address);
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-interop-'));
  }, 300_000);
  afterEach(() => processes.returnAll());
  afterAll(async () => {
    await processes.stop();
    await admin.close();
    await server.stop();
    await rm(folder, { recursive: true });
  });

  async function start(fleet: readonly Omit<ClientSettings, 'url'>[]): Promise<void> {
    clients = await processes.borrow(...fleet);
  }

  /**
   * Creates a persistent parent. The server deletes an empty container node, and kazoo fails if that happens between
   * two of its steps.
   */
  const createParent = (key: string): Promise<void> => admin.createPath(`/shared/${key}`);

  /** Lets every client append its name to a file under the lock. Returns the names in order. */
  async function appendNames(key: string): Promise<string[]> {
    const file = join(folder, key);
    await writeFile(file, '');
    await createParent(key);
    await Promise.all(clients.map((member) => member.appendName({ key, file, workers: WORKERS, times: TIMES })));
    return (await readFile(file, 'utf8')).split('\n').slice(0, -1);
  }

  function untilQueued(key: string, length: number): Promise<void> {
    return pollUntil(
      `${String(length)} nodes are queued for ${key}`,
      async () => (await admin.children(`/shared/${key}`)).length === length,
    );
  }

  it(
    `loses no update in ${String(RUNS)} runs`,
    async () => {
      await start(FLEET);
      for (let run = 0; run < RUNS; run++) {
        const names = await appendNames(`run-${String(run)}`);
        expect(names.toSorted()).toEqual(EXPECTED_NAMES.toSorted());
        // The result only proves something if the clients took turns.
        const handoffs = names.filter((client, i) => i > 0 && client !== names[i - 1]);
        expect(new Set(handoffs).size).toBe(new Set(EXPECTED_NAMES).size);
      }
    },
    timeoutForRounds(120_000),
  );

  it(
    'loses updates if kazoo uses its default node names, which Curator cannot order',
    async () => {
      await start(FLEET.map((member) => (member.client === 'kazoo' ? { ...member, stock: true } : member)));
      let missing = 0;
      // Not every run loses an update.
      for (let run = 0; run < MAX_RUNS && missing === 0; run++) {
        missing = EXPECTED_NAMES.length - (await appendNames(`stock-${run}`)).length;
      }
      expect(missing).toBeGreaterThan(0);
    },
    timeoutForRounds(120_000),
  );

  it.each(['curator', 'kazoo'] as const)(
    'serves this library and %s in order of arrival',
    async (client) => {
      await start([{ client: 'nestjs-locked' }, { client }, { client: 'nestjs-locked' }]);
      await createParent('turns');
      const [first, foreign, last] = clients as [LockProcess, LockProcess, LockProcess];
      expect(await first.acquire('turns', 0)).toBe(true);
      expect(await foreign.acquire('turns', 0)).toBe(false);
      const granted: string[] = [];
      const second = foreign.acquire('turns', 10_000).then(() => granted.push('foreign'));
      await untilQueued('turns', 2);
      const third = last.acquire('turns', 10_000).then(() => granted.push('ours'));
      await untilQueued('turns', 3);
      await first.release('turns');
      await second;
      expect(await first.acquire('turns', 0)).toBe(false);
      await foreign.release('turns');
      await third;
      await last.release('turns');
      expect(granted).toEqual(['foreign', 'ours']);
    },
    timeoutForRounds(60_000),
  );

  it.each(['curator', 'kazoo'] as const)(
    'makes %s, which only knows exclusive locks, wait until all shared holders have released',
    async (client) => {
      await start([{ client: 'nestjs-locked' }, { client }, { client: 'nestjs-locked' }]);
      const key = `shared-with-${client}`;
      await createParent(key);
      const [first, foreign, last] = clients as [LockProcess, LockProcess, LockProcess];
      expect(await first.acquire(key, 0, 'shared')).toBe(true);
      expect(await last.acquire(key, 0, 'shared')).toBe(true);
      expect(await foreign.acquire(key, 0)).toBe(false);
      let isGranted = false;
      const waiting = foreign.acquire(key, 10_000).then(() => (isGranted = true));
      await untilQueued(key, 3);
      await last.release(key);
      await untilQueued(key, 2);
      expect(isGranted).toBe(false);
      await first.release(key);
      await waiting;
      expect(await first.acquire(key, 0, 'shared')).toBe(false);
      await foreign.release(key);
      expect(await first.acquire(key, 0, 'shared')).toBe(true);
    },
    timeoutForRounds(60_000),
  );
});
