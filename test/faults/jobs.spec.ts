import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fenceTableDdl } from '../../lib/fencing/index.js';
import { SqlStage } from '../support/stages/sql.stage.js';
import { childPids, watchCpuWait } from '../support/timing/stall-monitor.js';
import { seeded } from '../support/random.js';
import { boundOfRounds, rounds, SEED, some } from '../support/rounds.js';
import { CONTENDED_STORES, type ContendedStore } from '../support/stages/contended.store.js';

const CHILD = join(process.cwd(), 'test/faults/jobs.child.mjs');
/** `JOB_TICKS=1000 npx jest test/faults/jobs` for a long look. */
const TICKS = Number(process.env['JOB_TICKS'] ?? rounds('ticks'));
const INSTANCES = 4;
/** How far the clocks of the instances are ahead, in ms. */
const CLOCKS = [0, 700, 1_200, -800];
const LEASE_MS = 200;
/** Longer than two leases and two runs, so that no tick need be merged. A session ends later than a lease. */
const PERIOD_MS = { zookeeper: 1_100 } as Readonly<Record<string, number>>;

/** What a process says of a tick. */
interface Said {
  readonly tick: number;
  readonly what: string;
  readonly at: number;
}

/** One clock for all processes of this machine, in ms. */
const now = (): number => Number(process.hrtime.bigint()) / 1e6;

/** The instances of a service, some of which die or stand still while they run its job. */
class Fleet {
  /** From the death of a process to the next run of its tick, in ms, less what the machine has kept the others waiting. */
  readonly takeOvers: number[] = [];
  readonly #running = new Set<ChildProcess>();
  readonly #random = seeded(SEED);
  #struckLast = 0;
  readonly #history: [tick: number, line: string][] = [];
  #struck: { readonly tick: number; readonly at: number; readonly withheldMs: () => number } | undefined;

  constructor(private readonly args: readonly string[]) {}

  async start(): Promise<void> {
    const starting = CLOCKS.slice(0, INSTANCES).map((ahead) => this.#add(ahead));
    await Promise.all(starting.map((child) => once(child, 'message')));
  }

  #add(ahead: number): ChildProcess {
    const child = fork(CHILD, [...this.args, String(ahead)], { execArgv: ['--no-warnings'] });
    this.#running.add(child);
    child.on('message', (said: Said | 'ready') => {
      if (said === 'ready') return;
      this.#note(child, said);
      if (said.what === 'begins') this.#begun(child, said, ahead);
    });
    child.once('exit', () => this.#running.delete(child));
    return child;
  }

  #note({ pid }: ChildProcess, { tick, what, at }: Said): void {
    this.#history.push([tick, `${at.toFixed(0)} ms: ${pid} ${what}`]);
  }

  /** All that was said of a tick, and of the one before it. */
  historyOf(tick: number, period: number): string[] {
    return this.#history.flatMap(([of, line]) => (of === tick || of === tick - period ? [`${of}: ${line}`] : []));
  }

  #begun(child: ChildProcess, { tick, at }: Said, ahead: number): void {
    if (this.#struck?.tick === tick) this.takeOvers.push(at - this.#struck.at - this.#struck.withheldMs());
    if (this.#struck && this.#struck.tick <= tick) this.#struck = undefined;
    // Three in a row would last longer than the period: the tick would be merged into the next one.
    if (tick === this.#struckLast || this.#random() >= 0.15) return;
    this.#struckLast = tick;
    // Some die at once, others in the middle of their transaction, or behind it.
    void this.#strike(child, tick, ahead, 40 * this.#random());
  }

  async #strike(child: ChildProcess, tick: number, ahead: number, afterMs: number): Promise<void> {
    await sleep(afterMs);
    const isKilled = this.#random() < 0.6;
    if (!child.kill(isKilled ? 'SIGKILL' : 'SIGSTOP')) return;
    this.#note(child, { tick, what: isKilled ? 'is killed' : 'is stopped', at: now() });
    const others = [...this.#running].flatMap(({ pid }) => (pid === undefined || pid === child.pid ? [] : [pid]));
    this.#struck = { tick, at: now(), withheldMs: watchCpuWait([...others, ...childPids()]) };
    if (isKilled) {
      this.#add(ahead);
      return;
    }
    await sleep(2.5 * LEASE_MS);
    child.kill('SIGCONT');
  }

  /** All end as they do in a deploy. */
  async stop(): Promise<void> {
    await Promise.all(
      [...this.#running].map(async (child) => {
        child.kill('SIGCONT');
        if (child.connected) child.send('close');
        await once(child, 'exit');
      }),
    );
  }
}

describe.each(some(['redis', 'sqlite', 'postgres', 'mariadb', 'zookeeper'] as const))('jobs on %s', (name) => {
  let store: ContendedStore;
  let database: SqlStage;
  let fleet: Fleet;
  const period = PERIOD_MS[name] ?? 900;

  beforeAll(async () => {
    [store, database] = await Promise.all([CONTENDED_STORES[name](), SqlStage.start('postgres')]);
    await database.server.createTable('CREATE TABLE writes (kind text, tick bigint)', 'writes');
    await database.server.createTable(fenceTableDdl('postgres'), 'nestjs_locked_fences');
  }, 120_000);
  afterAll(async () => {
    await fleet.stop();
    await Promise.all([store.stop(), database.stop()]);
  });

  async function writesOf(kind: string): Promise<Map<number, number>> {
    const rows = await database.sql(`SELECT tick, count(*) AS n FROM writes WHERE kind = '${kind}' GROUP BY tick`);
    return new Map(rows.map(({ tick, n }) => [Number(tick), Number(n)]));
  }

  it(
    `${TICKS} ticks, each written once, whatever instance dies or stands still; "lock, run, delete" loses or doubles some`,
    async () => {
      fleet = new Fleet([store.url, database.server.url, String(period), String(LEASE_MS)]);
      await fleet.start();
      const first = Math.ceil((Date.now() + 1_000) / period) * period;
      const end = first + TICKS * period;
      await sleep(end + 3_000 - Date.now());
      const ticks = Array.from({ length: TICKS }, (_, i) => first + i * period);
      const [writes, plain] = [await writesOf('once'), await writesOf('plain')];
      const wrong = (counts: Map<number, number>) => ticks.filter((tick) => counts.get(tick) !== 1);
      const sorted = fleet.takeOvers.toSorted((a, b) => a - b);
      const p95 = sorted[Math.ceil(0.95 * sorted.length) - 1];
      if ('JOB_TICKS' in process.env) {
        console.log(
          `${name}: ${TICKS} ticks, ${sorted.length} taken over, p95 ${p95?.toFixed(0)} ms after the death; ` +
            `not written once: ${wrong(writes).length}; by "lock, run, delete": ${wrong(plain).length}`,
        );
      }
      expect(wrong(writes).map((tick) => [tick, writes.get(tick), fleet.historyOf(tick, period)])).toEqual([]);
      expect(wrong(plain).length).toBeGreaterThan(0);
      expect(sorted.length).toBeGreaterThan(TICKS / 20);
    },
    boundOfRounds(120_000) + TICKS * period,
  );
});
