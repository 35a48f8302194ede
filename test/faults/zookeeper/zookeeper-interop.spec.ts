import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClientSettings, LockProcess } from '../../support/lock-clients/lock-process.js';
import { LockProcesses } from '../../support/lock-clients/lock-processes.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { ZookeeperAdmin } from '../../support/clients/zookeeper-admin.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';
import { boundOfRounds, rounds } from '../../support/rounds.js';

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
  let processes: LockProcesses;
  let clients: readonly LockProcess[];

  beforeAll(async () => {
    server = await ZookeeperServer.start();
    processes = new LockProcesses(server.url);
    admin = await ZookeeperAdmin.connect(server.address);
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-interop-'));
  }, 300_000);
  afterEach(() => processes.takeBack());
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
  const createParent = (key: string): Promise<void> => admin.make(`/shared/${key}`);

  /** Lets every client append its name to a file under the lock. Returns the names in order. */
  async function appendNames(key: string): Promise<string[]> {
    const file = join(folder, key);
    await writeFile(file, '');
    await createParent(key);
    await Promise.all(clients.map((member) => member.sign({ key, file, workers: WORKERS, times: TIMES })));
    return (await readFile(file, 'utf8')).split('\n').slice(0, -1);
  }

  function untilQueued(key: string, length: number): Promise<void> {
    return askUntil(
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
    boundOfRounds(120_000),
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
    boundOfRounds(120_000),
  );

  it.each(['curator', 'kazoo'] as const)(
    'serves this library and %s in order of arrival',
    async (client) => {
      await start([{ client: 'nestjs-locked' }, { client }, { client: 'nestjs-locked' }]);
      await createParent('turns');
      const [first, foreign, last] = clients as [LockProcess, LockProcess, LockProcess];
      expect(await first.take('turns', 0)).toBe(true);
      expect(await foreign.take('turns', 0)).toBe(false);
      const granted: string[] = [];
      const second = foreign.take('turns', 10_000).then(() => granted.push('foreign'));
      await untilQueued('turns', 2);
      const third = last.take('turns', 10_000).then(() => granted.push('ours'));
      await untilQueued('turns', 3);
      await first.giveBack('turns');
      await second;
      expect(await first.take('turns', 0)).toBe(false);
      await foreign.giveBack('turns');
      await third;
      await last.giveBack('turns');
      expect(granted).toEqual(['foreign', 'ours']);
    },
    boundOfRounds(60_000),
  );

  it.each(['curator', 'kazoo'] as const)(
    'makes %s, which only knows exclusive locks, wait until all shared holders have released',
    async (client) => {
      await start([{ client: 'nestjs-locked' }, { client }, { client: 'nestjs-locked' }]);
      const key = `shared-with-${client}`;
      await createParent(key);
      const [first, foreign, last] = clients as [LockProcess, LockProcess, LockProcess];
      expect(await first.take(key, 0, 'shared')).toBe(true);
      expect(await last.take(key, 0, 'shared')).toBe(true);
      expect(await foreign.take(key, 0)).toBe(false);
      let isGranted = false;
      const waiting = foreign.take(key, 10_000).then(() => (isGranted = true));
      await untilQueued(key, 3);
      await last.giveBack(key);
      await untilQueued(key, 2);
      expect(isGranted).toBe(false);
      await first.giveBack(key);
      await waiting;
      expect(await first.take(key, 0, 'shared')).toBe(false);
      await foreign.giveBack(key);
      expect(await first.take(key, 0, 'shared')).toBe(true);
    },
    boundOfRounds(60_000),
  );
});
