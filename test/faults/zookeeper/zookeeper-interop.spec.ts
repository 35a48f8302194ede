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
const MOST_RUNS = 10;
const WORKERS = 2;
const TIMES = 10;
const FLEET: readonly Omit<ClientSettings, 'url'>[] = [
  { client: 'nestjs-locked' },
  { client: 'nestjs-locked' },
  { client: 'curator' },
  { client: 'kazoo' },
];
const COMPLETE = FLEET.flatMap(({ client }) => Array.from({ length: WORKERS * TIMES }, () => client));

describe('one path of ZooKeeper for Node, Java and Python', () => {
  let server: ZookeeperServer;
  let admin: ZookeeperAdmin;
  let folder: string;
  let processes: LockProcesses;
  let lent: readonly LockProcess[];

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
    lent = await processes.borrow(...fleet);
  }

  /** Servers remove an empty container node, and kazoo fails if that comes between two of its steps: this one stays. */
  const make = (key: string): Promise<void> => admin.make(`/shared/${key}`);

  /** Who has signed, in order. */
  async function signatures(key: string): Promise<string[]> {
    const file = join(folder, key);
    await writeFile(file, '');
    await make(key);
    await Promise.all(lent.map((one) => one.sign({ key, file, workers: WORKERS, times: TIMES })));
    return (await readFile(file, 'utf8')).split('\n').slice(0, -1);
  }

  function untilQueued(key: string, length: number): Promise<void> {
    return askUntil(
      `${String(length)} stand in the queue of ${key}`,
      async () => (await admin.children(`/shared/${key}`)).length === length,
    );
  }

  it(
    `every update is there, ${String(RUNS)} times of ${String(RUNS)}`,
    async () => {
      await start(FLEET);
      for (let run = 0; run < RUNS; run++) {
        const signed = await signatures(`run-${String(run)}`);
        expect(signed.toSorted()).toEqual(COMPLETE.toSorted());
        // Who is alone for a while shows nothing about the others.
        const handedOn = signed.filter((client, i) => i > 0 && client !== signed[i - 1]);
        expect(new Set(handedOn).size).toBe(new Set(COMPLETE).size);
      }
    },
    boundOfRounds(120_000),
  );

  it(
    'updates are lost where a client has names of its own, which Curator cannot order',
    async () => {
      await start(FLEET.map((one) => (one.client === 'kazoo' ? { ...one, stock: true } : one)));
      let missing = 0;
      // Not every run loses one.
      for (let run = 0; run < MOST_RUNS && missing === 0; run++) {
        missing = COMPLETE.length - (await signatures(`stock-${run}`)).length;
      }
      expect(missing).toBeGreaterThan(0);
    },
    boundOfRounds(120_000),
  );

  it.each(['curator', 'kazoo'] as const)(
    'ours and %s take turns in the order in which they came',
    async (client) => {
      await start([{ client: 'nestjs-locked' }, { client }, { client: 'nestjs-locked' }]);
      await make('turns');
      const [first, foreign, last] = lent as [LockProcess, LockProcess, LockProcess];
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
    '%s, which knows nothing of shared keys, waits until all of ours have given one back',
    async (client) => {
      await start([{ client: 'nestjs-locked' }, { client }, { client: 'nestjs-locked' }]);
      const key = `shared-with-${client}`;
      await make(key);
      const [first, foreign, last] = lent as [LockProcess, LockProcess, LockProcess];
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
