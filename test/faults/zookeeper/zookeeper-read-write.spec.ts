import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pollUntil } from '../../support/timing/poll-until.js';
import { LockProcess } from '../../support/lock-clients/lock-process.js';
import { timeoutForRounds, rounds } from '../../support/rounds.js';
import { ZookeeperAdmin } from '../../support/clients/zookeeper-admin.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';

const RUNS = rounds('foreignRounds');
const MAX_RUNS = 10;
const WORKERS = 2;
const TIMES = 10;
const OURS = { client: 'nestjs-locked', recipe: 'read-write-lock' } as const;
const CURATOR = { client: 'curator', recipe: 'read-write-lock' } as const;
const FLEET = [OURS, CURATOR, OURS, CURATOR];
const EXPECTED_WRITES = FLEET.length * WORKERS * TIMES;

describe('one ZooKeeper path shared by readers and writers in Node.js and Java', () => {
  let server: ZookeeperServer;
  let admin: ZookeeperAdmin;
  let folder: string;
  /** In the order of FLEET. */
  let fleet: readonly LockProcess[];

  beforeAll(async () => {
    server = await ZookeeperServer.start();
    admin = await ZookeeperAdmin.connect(server.address);
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-read-write-'));
    fleet = await LockProcess.start(...FLEET.map((client) => ({ ...client, url: server.url })));
  }, 300_000);
  afterAll(async () => {
    await Promise.all(fleet.map((client) => client.stop()));
    await admin.close();
    await server.stop();
    await rm(folder, { recursive: true });
  });

  /** Lets all processes write and read one file. Counts the lost updates and the torn reads. */
  async function work(key: string, processes = fleet): Promise<{ missing: number; torn: number }> {
    const file = join(folder, key);
    await writeFile(file, '');
    const input = { key, file, workers: WORKERS, times: TIMES };
    const [torn] = await Promise.all([
      Promise.all(processes.map((client) => client.read(input))),
      Promise.all(processes.map((client) => client.appendName(input))),
    ]);
    const written = (await readFile(file, 'utf8')).split('\n').length - 1;
    return { missing: EXPECTED_WRITES - written, torn: torn.reduce((sum, count) => sum + count) };
  }

  it(
    `loses no update, and never reads during a write, in ${String(RUNS)} runs`,
    async () => {
      for (let run = 0; run < RUNS; run++) expect(await work(`run-${String(run)}`)).toEqual({ missing: 0, torn: 0 });
    },
    timeoutForRounds(120_000),
  );

  it(
    'loses updates and reads during writes if this library uses its default recipe',
    async () => {
      const defaultRecipe = { client: 'nestjs-locked', url: server.url } as const;
      const ours = await LockProcess.start(defaultRecipe, defaultRecipe);
      const mixed = [...ours, ...fleet.filter((_, i) => FLEET[i] === CURATOR)];
      const seen = { missing: 0, torn: 0 };
      // Not every run shows both problems.
      for (let run = 0; run < MAX_RUNS && (seen.missing === 0 || seen.torn === 0); run++) {
        const { missing, torn } = await work(`mixed-${String(run)}`, mixed);
        seen.missing += missing;
        seen.torn += torn;
      }
      await Promise.all(ours.map((client) => client.stop()));
      expect(seen.missing).toBeGreaterThan(0);
      expect(seen.torn).toBeGreaterThan(0);
    },
    timeoutForRounds(120_000),
  );

  it.each([
    ['this library', 2, 3],
    ['Curator', 3, 2],
  ])(
    'readers of both libraries share the key, a writer of %s waits for them, and later readers wait for the writer',
    async (_name, writerIndex, lateReaderIndex) => {
      const [ours, curator] = fleet as [LockProcess, LockProcess];
      const [writer, late] = [fleet[writerIndex], fleet[lateReaderIndex]] as [LockProcess, LockProcess];
      const key = `together-${String(writerIndex)}`;
      const untilQueued = (length: number): Promise<void> =>
        pollUntil(`${String(length)} nodes are queued`, async () => {
          return (await admin.children(`/shared/${key}`)).length === length;
        });
      expect(await ours.acquire(key, 0, 'shared')).toBe(true);
      expect(await curator.acquire(key, 0, 'shared')).toBe(true);
      expect(await writer.acquire(key, 0)).toBe(false);
      await untilQueued(2);
      const granted: string[] = [];
      const writing = writer.acquire(key, 20_000).then(() => granted.push('writer'));
      await untilQueued(3);
      const reading = late.acquire(key, 20_000, 'shared').then(() => granted.push('reader'));
      await untilQueued(4);
      await ours.release(key);
      await untilQueued(3);
      expect(granted).toEqual([]);
      await curator.release(key);
      await writing;
      expect(await ours.acquire(key, 0, 'shared')).toBe(false);
      expect(granted).toEqual(['writer']);
      await writer.release(key);
      await reading;
      expect(await curator.acquire(key, 0, 'shared')).toBe(true);
      await Promise.all([late.release(key), curator.release(key)]);
    },
    timeoutForRounds(60_000),
  );
});
