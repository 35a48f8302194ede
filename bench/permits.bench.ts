import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { type PermitOptions, type PermitEvent, usePermits } from './permits.work.js';
import type { Benchmark, Metrics, Measure } from './support/benchmark.js';
import { startChild } from './support/child.js';
import { monotonicMs } from './support/monotonic.js';
import { type WithBackend, withSqliteFile, withServer } from './support/with-backend.js';

const PROCESSES = 4;
const PERMITS = 5;
const LEASE_MS = 1_000;
const WORKERS = { permits: PERMITS, leaseMs: LEASE_MS, workers: 25 };
/** How long a call holds its permit. */
const CALL_DURATIONS_MS = [100, 300];
const FAULT_INTERVAL_MS = 1_500;

/** One call that holds a permit. Times are in monotonic ms. */
interface PermitUse {
  readonly from: number;
  readonly until: number;
  /**
   * Set if the process was killed or paused at `until`: the earliest time at which the lease expires and frees the
   * permit.
   */
  readonly endsAt?: number;
}

/** A child process with workers, and the events that it has reported. */
class PermitProcess {
  /** The events of each call in order, by call ID. */
  readonly #events = new Map<number, PermitEvent[]>();
  /** The times at which the process was killed or paused. */
  readonly #faultTimes: number[] = [];
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;

  constructor(input: PermitOptions) {
    this.#child = startChild('permits.work', usePermits, input);
    this.#closed = once(this.#child, 'close');
    this.#child.on('message', (event: PermitEvent) => {
      const events = this.#events.get(event.id);
      if (events) events.push(event);
      else this.#events.set(event.id, [event]);
    });
  }

  get hasStarted(): boolean {
    return this.#events.size > 0;
  }

  injectFault(signal: 'SIGKILL' | 'SIGSTOP'): void {
    this.#faultTimes.push(monotonicMs());
    this.#child.kill(signal);
  }

  resume(): void {
    this.#child.kill('SIGCONT');
  }

  /** Kills the process, and resolves when all its messages have been received. */
  async end(): Promise<void> {
    this.injectFault('SIGKILL');
    await this.#closed;
  }

  uses(): PermitUse[] {
    return [...this.#events.values()].map((events) => {
      const from = events[0]?.at ?? 0;
      const faultAt = this.#faultTimes.find((at) => at >= from) ?? Infinity;
      const before = events.filter(({ at }) => at <= faultAt);
      const endsAt = Math.max(
        from,
        ...before.filter(({ remainingMs }) => remainingMs > 0).map(({ at, remainingMs }) => at + remainingMs),
      );
      const exit = before.find(({ type }) => type === 'exit');
      return exit ? { from, until: Math.min(exit.at, endsAt) } : { from, until: faultAt, endsAt };
    });
  }
}

const measureUnderFaults =
  (withBackend: WithBackend, workMs: number): Measure =>
  ({ ms }) =>
    withBackend(async (url): Promise<Metrics> => {
      const processes: PermitProcess[] = [];
      const startProcess = (): PermitProcess => {
        const child = new PermitProcess({ url, workMs, ...WORKERS });
        processes.push(child);
        return child;
      };
      const alive = Array.from({ length: PROCESSES }, startProcess);
      try {
        while (!processes.every(({ hasStarted }) => hasStarted)) await pause(10);
        const from = monotonicMs();
        for (let shouldKill = true; monotonicMs() < from + ms; shouldKill = !shouldKill) {
          await pause(FAULT_INTERVAL_MS);
          const child = alive.shift() ?? startProcess();
          child.injectFault(shouldKill ? 'SIGKILL' : 'SIGSTOP');
          alive.push(shouldKill ? startProcess() : child);
          if (shouldKill) continue;
          await pause(1.5 * LEASE_MS);
          child.resume();
        }
        const until = monotonicMs();
        await Promise.all(processes.map((child) => child.end()));
        const uses = processes.flatMap((child) => child.uses());
        return toMetrics(uses, from, until);
      } finally {
        await Promise.all(processes.map((child) => child.end()));
      }
    });

function toMetrics(uses: readonly PermitUse[], from: number, until: number): Metrics {
  const held = uses.map((use) => [use.from, use.endsAt ?? use.until] as const);
  const maxHolders = Math.max(...countOverlaps(held).map(({ count }) => count));
  if (maxHolders > PERMITS)
    throw new Error(`${maxHolders} callers held a permit concurrently, but there are only ${PERMITS} permits.`);
  const occupied = uses.map((use) => [use.from, use.endsAt === undefined ? use.until : use.until + LEASE_MS] as const);
  let used = 0;
  for (const { at, next, count } of countOverlaps(occupied)) {
    used += Math.min(count, PERMITS) * Math.max(0, Math.min(next, until) - Math.max(at, from));
  }
  return {
    'in use, %': (100 * used) / (PERMITS * (until - from)),
    'max holders': maxHolders,
    'calls/s': uses.filter((use) => use.from >= from && use.from < until).length / ((until - from) / 1_000),
  };
}

/** Returns the number of overlapping intervals between each interval boundary and the next. */
function countOverlaps(
  uses: readonly (readonly [number, number])[],
): { readonly at: number; readonly next: number; readonly count: number }[] {
  const changes = uses.flatMap(([from, until]) => [
    { at: from, by: 1 },
    { at: until, by: -1 },
  ]);
  // Sort ends before starts: intervals that only touch do not overlap.
  changes.sort((a, b) => a.at - b.at || a.by - b.by);
  let count = 0;
  return changes.map(({ at, by }, i) => ({ at, next: changes[i + 1]?.at ?? at, count: (count += by) }));
}

const BACKENDS = {
  Redis: withServer('redis'),
  SQLite: withSqliteFile,
  PostgreSQL: withServer('postgres'),
  MariaDB: withServer('mariadb'),
};

export const permitsUnderFaults: Benchmark = {
  name: 'Five permits, 4 processes × 25 workers; the processes are killed in turn, or paused for longer than their lease',
  settings:
    'lease 1 s; the permit of a killed or paused process counts as in use for one lease; checks for at most 5 holders; use --seconds 20',
  cases: Object.fromEntries(
    Object.entries(BACKENDS).flatMap(([name, withBackend]) =>
      CALL_DURATIONS_MS.map((workMs) => [
        `${name}, calls of ${String(workMs)} ms`,
        measureUnderFaults(withBackend, workMs),
      ]),
    ),
  ),
};
