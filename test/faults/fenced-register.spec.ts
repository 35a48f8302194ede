import { type ChildProcess, spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { fenceTableDdl } from '../../lib/fencing/index.js';
import { type Engine, SqlStage } from '../support/stages/sql.stage.js';
import { signalTree } from '../support/processes/signal-tree.js';
import { rounds } from '../support/rounds.js';

const SECONDS = rounds('fencedSeconds');
const PROCESSES = 4;
/** On a busy machine a stop can come too late: the process has written already. */
const MOST_RUNS = 8;

interface Outcome {
  readonly grants: number;
  readonly plain: number;
  readonly fenced: number;
  readonly refused: number;
  readonly lost: number;
  readonly unknown: number;
}

/** Stands still for longer than its lease, now and then, wherever it happens to be. */
async function stopAtRandom(children: readonly ChildProcess[], ms: number): Promise<number> {
  let stops = 0;
  for (const end = performance.now() + ms; performance.now() < end; stops++) {
    const child = children[Math.floor(Math.random() * children.length)]!;
    signalTree(child, 'SIGSTOP');
    await pause(200 + Math.random() * 150);
    signalTree(child, 'SIGCONT');
    await pause(10 + Math.random() * 30);
  }
  return stops;
}

async function untilSaid(child: ChildProcess, word: string): Promise<ChildProcess> {
  for await (const [said] of on(child, 'message')) if (said === word) break;
  return child;
}

/** Stops a process that has read the registers, until another one has written them. Random stops may all miss this moment. */
async function stopBeforeWrite(children: readonly ChildProcess[]): Promise<void> {
  const reader = await Promise.race(children.map((child) => untilSaid(child, 'read')));
  signalTree(reader, 'SIGSTOP');
  const others = children.filter((child) => child !== reader);
  // Nobody can write if the stop came late, when the reader had locked the row of the fence.
  await Promise.race([...others.map((child) => untilSaid(child, 'written')), pause(3_000, undefined, { ref: false })]);
  signalTree(reader, 'SIGCONT');
}

/** F02, FAULTS §0: what a fence is for, and that this check can see a lost update. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: SIGSTOPs at random over processes with short leases', (engine) => {
  let stage: SqlStage;

  beforeAll(async () => {
    stage = await SqlStage.start(engine);
    await stage.server.createTable(fenceTableDdl(engine), 'nestjs_locked_fences');
    for (const table of ['plain_register', 'fenced_register']) {
      await stage.server.createTable(`CREATE TABLE ${table} (n bigint NOT NULL)`, table);
      await stage.sql(`INSERT INTO ${table} VALUES (0)`);
    }
  }, 120_000);

  afterAll(() => stage.stop());

  async function runUnderStops(): Promise<Outcome[]> {
    const { url } = stage.server;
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
    expect(await stopAtRandom(children, SECONDS * 1_000)).toBeGreaterThan(SECONDS);
    await stopBeforeWrite(children);
    for (const child of children) child.send('end');
    return await Promise.all(outputs);
  }

  it('the fenced register loses nothing and refuses the stale; its unfenced twin loses', async () => {
    const outcomes: Outcome[] = [];
    const sum = (what: keyof Outcome) => outcomes.reduce((all, outcome) => all + outcome[what], 0);
    const register = async (table: string) => Number((await stage.sql(`SELECT n FROM ${table}`))[0]?.['n']);
    const saysNothing = async () => sum('refused') === 0 || (await register('plain_register')) >= sum('plain');
    for (let run = 0; run < MOST_RUNS && (await saysNothing()); run++) outcomes.push(...(await runUnderStops()));
    expect(sum('grants')).toBeGreaterThan(5 * SECONDS);
    const fenced = await register('fenced_register');
    expect(fenced).toBeGreaterThanOrEqual(sum('fenced'));
    expect(fenced).toBeLessThanOrEqual(sum('fenced') + sum('unknown'));
    expect(sum('refused')).toBeGreaterThan(0);
    // Without this the run would say nothing.
    expect(await register('plain_register')).toBeLessThan(sum('plain'));
  }, 120_000);
});
