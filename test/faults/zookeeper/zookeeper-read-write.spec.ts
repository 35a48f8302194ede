import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { askUntil } from '../../support/timing/ask-until.js';
import { LockProcess } from '../../support/lock-clients/lock-process.js';
import { boundOfRounds, rounds } from '../../support/rounds.js';
import { ZookeeperAdmin } from '../../support/clients/zookeeper-admin.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';

const RUNS = rounds('foreignRounds');
const MOST_RUNS = 10;
const WORKERS = 2;
const TIMES = 10;
const OURS = { client: 'nestjs-locked', recipe: 'read-write-lock' } as const;
const CURATOR = { client: 'curator', recipe: 'read-write-lock' } as const;
const FLEET = [OURS, CURATOR, OURS, CURATOR];
const WRITTEN = FLEET.length * WORKERS * TIMES;

describe('one path of ZooKeeper for readers and writers in Node and Java', () => {
  let server: ZookeeperServer;
  let admin: ZookeeperAdmin;
  let folder: string;
  /** Ours, Curator, ours, Curator. */
  let fleet: readonly LockProcess[];

  beforeAll(async () => {
    server = await ZookeeperServer.start();
    admin = await ZookeeperAdmin.connect(server.address);
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-read-write-'));
    fleet = await LockProcess.start(...FLEET.map((one) => ({ ...one, url: server.url })));
  }, 300_000);
  afterAll(async () => {
    await Promise.all(fleet.map((one) => one.stop()));
    await admin.close();
    await server.stop();
    await rm(folder, { recursive: true });
  });

  /** All of them write and read one file. */
  async function work(key: string, processes = fleet): Promise<{ missing: number; torn: number }> {
    const file = join(folder, key);
    await writeFile(file, '');
    const input = { key, file, workers: WORKERS, times: TIMES };
    const [torn] = await Promise.all([
      Promise.all(processes.map((one) => one.read(input))),
      Promise.all(processes.map((one) => one.sign(input))),
    ]);
    const written = (await readFile(file, 'utf8')).split('\n').length - 1;
    return { missing: WRITTEN - written, torn: torn.reduce((sum, one) => sum + one) };
  }

  it(
    `no update is lost, and nobody reads while somebody writes, ${String(RUNS)} times of ${String(RUNS)}`,
    async () => {
      for (let run = 0; run < RUNS; run++) expect(await work(`run-${String(run)}`)).toEqual({ missing: 0, torn: 0 });
    },
    boundOfRounds(120_000),
  );

  it(
    'both happens where ours have the other recipe',
    async () => {
      const usual = { client: 'nestjs-locked', url: server.url } as const;
      const ours = await LockProcess.start(usual, usual);
      const mixed = [...ours, ...fleet.filter((_, i) => FLEET[i] === CURATOR)];
      const seen = { missing: 0, torn: 0 };
      // Not in every run.
      for (let run = 0; run < MOST_RUNS && (seen.missing === 0 || seen.torn === 0); run++) {
        const { missing, torn } = await work(`mixed-${String(run)}`, mixed);
        seen.missing += missing;
        seen.torn += torn;
      }
      await Promise.all(ours.map((one) => one.stop()));
      expect(seen.missing).toBeGreaterThan(0);
      expect(seen.torn).toBeGreaterThan(0);
    },
    boundOfRounds(120_000),
  );

  it.each([
    ['ours', 2, 3],
    ['Curator', 3, 2],
  ])(
    'readers of both have the key together; a writer of %s waits for all of them, and later readers for it',
    async (name, writes, waits) => {
      const [ours, curators] = fleet as [LockProcess, LockProcess];
      const [writer, late] = [fleet[writes], fleet[waits]] as [LockProcess, LockProcess];
      const key = `together-${name}`;
      const areQueued = (length: number): Promise<void> =>
        askUntil(`${String(length)} stand in the queue`, async () => {
          return (await admin.children(`/shared/${key}`)).length === length;
        });
      expect(await ours.take(key, 0, 'shared')).toBe(true);
      expect(await curators.take(key, 0, 'shared')).toBe(true);
      expect(await writer.take(key, 0)).toBe(false);
      await areQueued(2);
      const granted: string[] = [];
      const writing = writer.take(key, 20_000).then(() => granted.push('writer'));
      await areQueued(3);
      const reading = late.take(key, 20_000, 'shared').then(() => granted.push('reader'));
      await areQueued(4);
      await ours.giveBack(key);
      await areQueued(3);
      expect(granted).toEqual([]);
      await curators.giveBack(key);
      await writing;
      expect(await ours.take(key, 0, 'shared')).toBe(false);
      expect(granted).toEqual(['writer']);
      await writer.giveBack(key);
      await reading;
      expect(await curators.take(key, 0, 'shared')).toBe(true);
      await Promise.all([late.giveBack(key), curators.giveBack(key)]);
    },
    boundOfRounds(60_000),
  );
});
