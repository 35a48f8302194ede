import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fenceTableDdl } from '../../lib/fencing/index.js';
import { SqlFixture } from '../support/fixtures/sql.fixture.js';
import { Child } from '../support/processes/child.js';
import { childPids, watchCpuWait } from '../support/timing/stall-monitor.js';
import { createSeededRandom } from '../support/random.js';
import { timeoutForRounds, rounds, SEED, firstInQuickRun, withChildSeed } from '../support/rounds.js';
import { CONTENDED_BACKENDS, type ContendedBackend } from '../support/fixtures/contended-backends.js';
import { printNote } from '../support/print-note.js';

const CHILD = join(process.cwd(), 'test/faults/jobs.child.mjs');
/** For a longer run: `JOB_TICKS=1000 npx jest test/faults/jobs`. */
const TICKS = Number(process.env['JOB_TICKS'] ?? rounds('ticks'));
const INSTANCES = 4;
/** The offset of each instance's wall clock, in ms. */
const CLOCK_OFFSETS_MS = [0, 700, 1_200, -800];
const LEASE_MS = 200;
/**
 * Overrides of the default period. A period exceeds two leases plus two runs, so that no ticks are merged. A ZooKeeper
 * session takes longer to expire than a lease.
 */
const PERIOD_MS = { zookeeper: 1_100 } as Readonly<Record<string, number>>;

/** An event in the history of a tick. */
interface TickEvent {
  readonly tick: number;
  readonly event: string;
  readonly at: number;
}

type Instance = Child<TickEvent | 'ready', 'close'>;

/** Monotonic time in ms, comparable between the processes of this machine. */
const now = (): number => Number(process.hrtime.bigint()) / 1e6;

/** The instances of a service. Some are killed or stopped while they run the job. */
class Fleet {
  /**
   * The times from a kill or stop to the next run of the same tick, in ms, minus the time that the other processes
   * waited for a CPU.
   */
  readonly takeoverDelaysMs: number[] = [];
  readonly #running = new Set<Instance>();
  readonly #random = createSeededRandom(SEED);
  #startCount = 0;
  #lastTick = 0;
  #ticksUntilFault = this.#drawGap();
  #faultCount = 0;
  #isStopping = false;
  readonly #history: [tick: number, line: string][] = [];
  #pendingFault: { readonly tick: number; readonly at: number; readonly cpuWaitMs: () => number } | undefined;

  constructor(private readonly args: readonly string[]) {}

  async start(): Promise<void> {
    const starting = CLOCK_OFFSETS_MS.slice(0, INSTANCES).map((clockOffsetMs) => this.#add(clockOffsetMs));
    await Promise.all(starting.map((child) => child.receive()));
  }

  #add(clockOffsetMs: number): Instance {
    const options = { execArgv: ['--no-warnings'], env: withChildSeed(++this.#startCount) };
    const child: Instance = new Child(CHILD, [...this.args, String(clockOffsetMs)], options);
    this.#running.add(child);
    child.onMessage((message) => {
      if (message === 'ready') return;
      this.#record(child, message);
      if (message.event === 'started') this.#onRunStarted(child, message, clockOffsetMs);
    });
    void child.exited.then(() => this.#running.delete(child));
    return child;
  }

  #record({ pid }: Instance, { tick, event, at }: TickEvent): void {
    this.#history.push([tick, `${at.toFixed(0)} ms: ${pid} ${event}`]);
  }

  /** Returns the events of a tick and of the previous tick. */
  getHistory(tick: number, period: number): string[] {
    return this.#history.flatMap(([eventTick, line]) =>
      eventTick === tick || eventTick === tick - period ? [`${eventTick}: ${line}`] : [],
    );
  }

  #onRunStarted(child: Instance, { tick, at }: TickEvent, clockOffsetMs: number): void {
    if (this.#pendingFault?.tick === tick)
      this.takeoverDelaysMs.push(at - this.#pendingFault.at - this.#pendingFault.cpuWaitMs());
    if (this.#pendingFault && this.#pendingFault.tick <= tick) this.#pendingFault = undefined;
    // At most one fault per tick. Three runs in a row would exceed the period, and the tick would be merged into the
    // next.
    if (tick <= this.#lastTick) return;
    this.#lastTick = tick;
    if (--this.#ticksUntilFault > 0) return;
    this.#ticksUntilFault = this.#drawGap();
    // The delay places the fault before, during or after the job's transaction. It cycles through four ranges, so that
    // early faults, which cause a takeover, do not depend on the seed.
    const range = this.#faultCount++ % 4;
    void this.#injectFault(child, tick, clockOffsetMs, 10 * (range + this.#random()));
  }

  /** Returns the number of ticks from one fault to the next, which is six on average. */
  #drawGap(): number {
    return 1 + Math.floor(11 * this.#random());
  }

  async #injectFault(child: Instance, tick: number, clockOffsetMs: number, afterMs: number): Promise<void> {
    await sleep(afterMs);
    // Nothing would stop the replacement of a killed instance.
    if (this.#isStopping) return;
    const isKilled = this.#random() < 0.6;
    if (!child.kill(isKilled ? 'SIGKILL' : 'SIGSTOP')) return;
    this.#record(child, { tick, event: isKilled ? 'was killed' : 'was stopped', at: now() });
    const others = [...this.#running].flatMap(({ pid }) => (pid === child.pid ? [] : [pid]));
    this.#pendingFault = { tick, at: now(), cpuWaitMs: watchCpuWait([...others, ...childPids()]) };
    if (isKilled) {
      this.#add(clockOffsetMs);
      return;
    }
    await sleep(2.5 * LEASE_MS);
    child.kill('SIGCONT');
  }

  /** Shuts all instances down gracefully, as in a deployment. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(
      [...this.#running].map(async (child) => {
        child.kill('SIGCONT');
        if (child.process.connected) child.send('close');
        await child.exited;
      }),
    );
  }
}

describe.each(firstInQuickRun(['redis', 'sqlite', 'postgres', 'mariadb', 'zookeeper'] as const))(
  'jobs on %s',
  (name) => {
    let backend: ContendedBackend;
    let database: SqlFixture;
    let fleet: Fleet;
    const period = PERIOD_MS[name] ?? 900;

    beforeAll(async () => {
      [backend, database] = await Promise.all([CONTENDED_BACKENDS[name](), SqlFixture.start('postgres')]);
      await database.server.createTable('CREATE TABLE writes (kind text, tick bigint)', 'writes');
      await database.server.createTable(fenceTableDdl('postgres'), 'nestjs_locked_fences');
    }, 120_000);
    afterAll(async () => {
      await fleet.stop();
      await Promise.all([backend.stop(), database.stop()]);
    });

    async function countWrites(kind: string): Promise<Map<number, number>> {
      const rows = await database.sql(`SELECT tick, count(*) AS n FROM writes WHERE kind = '${kind}' GROUP BY tick`);
      return new Map(rows.map(({ tick, n }) => [Number(tick), Number(n)]));
    }

    it(
      `writes each of ${TICKS} ticks once although instances are killed or stopped, unlike "lock, run, delete"`,
      async () => {
        fleet = new Fleet([backend.url, database.server.url, String(period), String(LEASE_MS)]);
        await fleet.start();
        const first = Math.ceil((Date.now() + 1_000) / period) * period;
        const end = first + TICKS * period;
        await sleep(Math.max(0, end + 3_000 - Date.now()));
        const ticks = Array.from({ length: TICKS }, (_, i) => first + i * period);
        const [writes, plain] = [await countWrites('once'), await countWrites('plain')];
        const findMiscountedTicks = (counts: Map<number, number>) => ticks.filter((tick) => counts.get(tick) !== 1);
        const sorted = fleet.takeoverDelaysMs.toSorted((a, b) => a - b);
        const p95 = sorted[Math.ceil(0.95 * sorted.length) - 1];
        if ('JOB_TICKS' in process.env) {
          printNote(
            `${name}: ${TICKS} ticks, ${sorted.length} taken over, p95 ${p95?.toFixed(0)} ms after the fault; ` +
              `ticks not written exactly once: ${findMiscountedTicks(writes).length}; with "lock, run, delete": ${findMiscountedTicks(plain).length}`,
          );
        }
        expect(
          findMiscountedTicks(writes).map((tick) => [tick, writes.get(tick), fleet.getHistory(tick, period)]),
        ).toEqual([]);
        expect(findMiscountedTicks(plain).length).toBeGreaterThan(0);
        expect(sorted.length).toBeGreaterThan(TICKS / 20);
      },
      timeoutForRounds(120_000) + TICKS * period,
    );
  },
);
