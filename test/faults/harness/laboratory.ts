import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { OwnClock } from '../../support/servers/own-clock.js';
import { seeded } from '../../support/random.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { check } from './checker/check.js';
import type { Figures } from './checker/figures.js';
import type { Violation } from './checker/rule.js';
import { pausesInVain } from './checker/struck.rule.js';
import { Endings } from './endings.js';
import type { Fault, Rig } from './faults/fault.js';
import { IN_MEMORY } from '../../support/servers/in-memory.js';
import { readHistory } from './history/read-history.js';
import type { Store } from './stores/store-kind.js';
import { witnessed } from './stores/witnessed-store.js';
import { watchQueues } from './stores/watch-queues.js';
import type { Habit } from './workload/task.js';
import { Team } from './workload/team.js';
import type { Processors } from './workload/processors.js';
import { watchClocks } from './workload/watch-itself.js';

export const USUAL_PROCESSES = 4;
const CLIENTS = 2;
const USUAL_HABITS: readonly Habit[] = ['plain', 'plain', 'plain', 'tries', 'aborts', 'reads', 'reads', 'permits'];
const LONG_THOUGHTS = 0.1;
/** Queue runs have more callers, so that a process usually waits for both keys. Their work is short unless a fault prolongs it. */
const QUEUE_WORKLOAD = { clients: 4, longThoughts: 0 };

export interface RunOptions {
  readonly store: Store;
  readonly fault: Fault;
  readonly processors: Processors;
  readonly seed: number;
  /** How long the nemesis is at work. */
  readonly ms: number;
  /** How many contend. */
  readonly processes?: number | undefined;
  /** Default: the lease of the fault, or of the store. */
  readonly leaseMs?: number | undefined;
  onProgress?(elapsedMs: number, grants: number): void;
}

/** What a run came to. */
export interface Run extends Figures {
  readonly store: string;
  readonly fault: string;
  readonly seed: number;
  /** With the history; kept where a rule was broken. */
  readonly folder: string;
  readonly violations: readonly Violation[];
  /** Whether this backend cannot keep some rule under this fault. */
  readonly hasKnownLimit: boolean;
  /** What broke a rule that this kind of store cannot keep under this fault. */
  readonly excused: readonly Violation[];
  /** Timing checks that only passed because of a measured stall. Runs are never repeated. */
  readonly stallExcuses: number;
  /** Acknowledged writes that were overwritten unread. */
  readonly plainLost: number;
  readonly fencedLost: number;
  readonly staleRefused: number;
  /** How many contended. */
  readonly processes: number;
}

/** One fault, again and again, over processes that contend for two keys of one store; then the history is judged. */
export async function runFault(options: RunOptions): Promise<Run> {
  const { store, fault, seed, processes = USUAL_PROCESSES } = options;
  const folder = await mkdtemp(join(IN_MEMORY, 'nestjs-locked-laboratory-'));
  const random = seeded(seed);
  const leaseMs = options.leaseMs ?? fault.leaseMs?.(store.kind) ?? store.kind.leaseMs;
  const url = store.url(leaseMs);
  const proxies = store.kind.hasWire ? await Promise.all(repeat(processes, () => TcpProxy.start(url))) : [];
  const keys = ['a', 'b'].map((name) => `${fault.id}-${seed}-${name}`);
  const clocks = fault.ownClocks
    ? await Promise.all(repeat(processes, (i) => OwnClock.make(join(folder, `clock-${i}`))))
    : [];
  const { usesQueue = false, keepsLeases = false } = fault;
  const { clients, longThoughts } = usesQueue ? QUEUE_WORKLOAD : { clients: CLIENTS, longThoughts: LONG_THOUGHTS };
  const found: Violation[] = [];
  const endings = new Endings();
  let team: Team | undefined;
  let unwatch: (() => void) | undefined;
  try {
    team = await Team.start({
      task: { leaseMs, waitMs: 5 * leaseMs, keys, clients },
      manner: { habits: fault.habits ?? USUAL_HABITS, longThoughts },
      ...{ processes, folder, seed, urlOf: (place) => proxies[place]?.url ?? url },
      environmentOf: (place) => clocks[place]?.environment ?? {},
    });
    unwatch = watchClocks(team.recorder);
    const rig = rigOf({ store: witnessed(store, team.recorder), team, proxies, random, leaseMs, clocks });
    const queues = usesQueue ? watchQueues(store, keys, team) : undefined;
    try {
      await queues?.warmUp();
      await torment(rig, options);
    } finally {
      await queues?.stop();
    }
    // What users do to locks is a fault, too, and ends; who holds a key for long would keep the others from it by right.
    team.behave({ habits: USUAL_HABITS, longThoughts: 0 });
    found.push(...(await endings.untilCalm(team, keys, usesQueue ? leaseMs : 0)));
    found.push(...(await endings.untilClosed(team)));
    found.push(...(await endings.untilClean(store, leaseMs, fault.id)));
  } finally {
    await team?.kill();
    await options.processors.tell(folder);
    unwatch?.();
    team?.recorder.close();
    await Promise.all(proxies.map((proxy) => proxy.close()));
  }
  found.push(...registerOf(team));
  const { violations, excused, stallExcuses, figures } = check(await readHistory(folder), {
    ...{ leaseMs, isHarmless: fault.isHarmless ?? false, blocksLoops: fault.blocksLoops ?? false },
    ...{ usesQueue, keepsLeases, excuse: fault.excuses?.(store.kind), found },
    ...{ starvesWorkers: fault.starvesWorkers ?? false, stallExcuses: endings.stallExcuses },
    isShownBy: (event) => fault.isShownBy?.(event) ?? false,
  });
  const { staleRefused } = team.bank;
  const lost = { plainLost: team.bank.lost('plain'), fencedLost: team.bank.lost('fenced') };
  const inVain = fault.stopsHolders ? pausesInVain({ ...figures, ...lost, staleRefused }) : [];
  const run: Run = {
    ...{ store: store.kind.name, fault: fault.id, seed, folder, ...figures },
    ...{ violations: [...violations, ...inVain], excused, stallExcuses, ...lost, staleRefused, processes },
    hasKnownLimit: fault.excuses !== undefined,
  };
  await keepOrForget(folder, run);
  return run;
}

/** The nemesis: bouts follow each other, with a short rest, until time is up; then all is as it was. */
async function torment(rig: Rig, { fault, ms, onProgress }: RunOptions): Promise<void> {
  const { recorder, bank } = rig.team;
  const started = performance.now();
  // Queue runs have a long lease, but rest no longer than the other runs.
  const scale = fault.usesQueue ? rig.store.kind.leaseMs / rig.leaseMs : 1;
  await rig.leases(0.5 * scale, scale);
  do {
    onProgress?.(performance.now() - started, bank.allReaders());
    recorder.add({ op: 'fault', phase: 'begin', fault: fault.id });
    const struck = await fault.bout(rig);
    recorder.add({ op: 'fault', phase: 'end', fault: fault.id, struck });
    await rig.leases(0.1 * scale, 0.6 * scale);
  } while (performance.now() - started < ms);
}

function rigOf(parts: Omit<Rig, 'leases' | 'oneOf' | 'place'>): Rig {
  const { random, leaseMs, team } = parts;
  return {
    ...parts,
    leases: (from, to = from) => sleep(leaseMs * (from + (to - from) * random())),
    oneOf: <T>(list: readonly T[]) => list[Math.floor(random() * list.length)] as T,
    place: () => Math.floor(random() * team.size),
  };
}

/** (c) Nothing that the fenced register has acknowledged is lost. */
function registerOf({ bank }: Team): Violation[] {
  const lost = bank.lost('fenced');
  return lost === 0 ? [] : [{ rule: 'register', what: `the fenced registers lost ${lost} acknowledged writes` }];
}

function repeat<T>(length: number, make: (i: number) => T): T[] {
  return Array.from({ length }, (_, i) => make(i));
}

/** The history of a run that broke a rule is evidence. */
async function keepOrForget(folder: string, { violations }: Run): Promise<void> {
  if (violations.length === 0) await rm(folder, { recursive: true, force: true });
  else await mkdir(folder, { recursive: true });
}
