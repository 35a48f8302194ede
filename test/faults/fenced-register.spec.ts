import { type ChildProcess, spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { fenceTableDdl } from '../../lib/fencing/index.js';
import { type Engine, SqlFixture } from '../support/fixtures/sql.fixture.js';
import { signalTree } from '../support/processes/signal-tree.js';
import { createSeededRandom } from '../support/random.js';
import { rounds, SEED } from '../support/rounds.js';

const SECONDS = rounds('fencedSeconds');
const PROCESSES = 4;
/** The run is repeated because, on a busy machine, a SIGSTOP can arrive after the process has already written. */
const MAX_RUNS = 8;

interface Outcome {
  readonly grants: number;
  readonly unfenced: number;
  readonly fenced: number;
  readonly rejected: number;
  readonly lost: number;
  readonly unknown: number;
}

/** For `ms`, stops random processes at random moments, each for longer than its lease. Returns the number of stops. */
async function stopAtRandom(children: readonly ChildProcess[], ms: number, random: () => number): Promise<number> {
  let stops = 0;
  for (const end = performance.now() + ms; performance.now() < end; stops++) {
    const child = children[Math.floor(random() * children.length)]!;
    signalTree(child, 'SIGSTOP');
    await pause(200 + random() * 150);
    signalTree(child, 'SIGCONT');
    await pause(10 + random() * 30);
  }
  return stops;
}

async function waitForMessage(child: ChildProcess, expected: string): Promise<ChildProcess> {
  for await (const [message] of on(child, 'message')) if (message === expected) break;
  return child;
}

/**
 * Stops a process that has read the registers until another process has written them. The random stops may all miss
 * this window.
 */
async function stopBeforeWrite(children: readonly ChildProcess[]): Promise<void> {
  const reader = await Promise.race(children.map((child) => waitForMessage(child, 'read')));
  signalTree(reader, 'SIGSTOP');
  const others = children.filter((child) => child !== reader);
  // If the reader had already locked the fence row when it was stopped, no other process can write.
  await Promise.race([
    ...others.map((child) => waitForMessage(child, 'written')),
    pause(3_000, undefined, { ref: false }),
  ]);
  signalTree(reader, 'SIGCONT');
}

/** F02: the fencing check prevents lost updates. The unfenced register proves that this test can detect them. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: random SIGSTOPs of processes with short leases', (engine) => {
  const random = createSeededRandom(SEED);
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
    await fixture.server.createTable(fenceTableDdl(engine), 'nestjs_locked_fences');
    for (const table of ['plain_register', 'fenced_register']) {
      await fixture.server.createTable(`CREATE TABLE ${table} (n bigint NOT NULL)`, table);
      await fixture.sql(`INSERT INTO ${table} VALUES (0)`);
    }
  }, 120_000);

  afterAll(() => fixture.stop());

  async function runWithStops(): Promise<Outcome[]> {
    const { url } = fixture.server;
    const args = ['test/faults/fenced-register.child.mjs', engine, url, url];
    const children = Array.from({ length: PROCESSES }, () =>
      spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 2, 'ipc'] }),
    );
    const outputs = children.map(async (child) => {
      let output = '';
      child.stdout!.setEncoding('utf8').on('data', (chunk: string) => (output += chunk));
      const [code] = (await once(child, 'close')) as [number];
      expect(code).toBe(0);
      return JSON.parse(output) as Outcome;
    });
    await Promise.all(children.map((child) => once(child, 'message')));
    for (const child of children) child.send('begin');
    expect(await stopAtRandom(children, SECONDS * 1_000, random)).toBeGreaterThan(SECONDS);
    await stopBeforeWrite(children);
    for (const child of children) child.send('end');
    return await Promise.all(outputs);
  }

  it('rejects stale writes to the fenced register and loses no update there, unlike in the unfenced one', async () => {
    const outcomes: Outcome[] = [];
    const sum = (field: keyof Outcome) => outcomes.reduce((total, outcome) => total + outcome[field], 0);
    const readRegister = async (table: string) => Number((await fixture.sql(`SELECT n FROM ${table}`))[0]?.['n']);
    const isInconclusive = async () =>
      sum('rejected') === 0 || (await readRegister('plain_register')) >= sum('unfenced');
    for (let run = 0; run < MAX_RUNS && (await isInconclusive()); run++) outcomes.push(...(await runWithStops()));
    expect(sum('grants')).toBeGreaterThan(5 * SECONDS);
    const fenced = await readRegister('fenced_register');
    expect(fenced).toBeGreaterThanOrEqual(sum('fenced'));
    expect(fenced).toBeLessThanOrEqual(sum('fenced') + sum('unknown'));
    expect(sum('rejected')).toBeGreaterThan(0);
    // The run is only conclusive if the unfenced register has lost an update.
    expect(await readRegister('plain_register')).toBeLessThan(sum('unfenced'));
  }, 120_000);
});
