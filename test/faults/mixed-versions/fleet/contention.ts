import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { rounds, timeoutForRounds } from '../../../support/rounds.js';
import type { Fleet, Version } from './fleet.js';
import type { Caller, Worker } from './worker.js';

/** Limits only a run in which a worker starves. Other runs end as soon as every worker has had its turns. */
const TIMEOUT_MS = timeoutForRounds(45_000);

type LogEntry = { readonly worker: string; readonly role: Caller['role'] } & (
  | { readonly type: 'enter'; readonly token: string }
  | { readonly type: 'exit' }
);

/** One critical section, as seen at its start. */
export interface Section {
  readonly worker: string;
  readonly role: Caller['role'];
  readonly token: bigint;
  /** The roles of all sections in progress, including this one. */
  readonly holders: readonly Caller['role'][];
}

export interface Contention {
  /** In the order in which they started. */
  readonly sections: readonly Section[];
  /** The final value of the counter that the writers increment. */
  readonly counter: number;
  /** The combinations of worker and role that did not get their turns in time. */
  readonly starved: readonly string[];
}

/**
 * Runs `callers` in every worker on one key. No worker stops before all have had their turns in each role, so every
 * turn is won under contention.
 *
 * @param sample called repeatedly during the run
 */
export async function contend(
  fleet: Fleet,
  key: string,
  callers: readonly Caller[] | Record<Version, readonly Caller[]>,
  sample?: () => Promise<void>,
): Promise<Contention> {
  const { workers } = fleet;
  const getCallers = (worker: Worker): readonly Caller[] =>
    'present' in callers ? callers[fleet.of('present').includes(worker) ? 'present' : 'released'] : callers;
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-fleet-'));
  const files = { log: join(folder, 'log'), counter: join(folder, 'counter') };
  try {
    await Promise.all([writeFile(files.log, ''), writeFile(files.counter, '0')]);
    const loops = Promise.all(workers.map((worker) => worker.call('contend', key, getCallers(worker), files)));
    const deadline = performance.now() + TIMEOUT_MS;
    let starved: string[];
    try {
      do {
        await Promise.race([loops, sleep(50)]);
        await sample?.();
        starved = findStarved(fleet, workers.flatMap(getCallers), await readSections(files.log));
      } while (starved.length > 0 && performance.now() < deadline);
    } finally {
      await Promise.all(workers.map((worker) => worker.call('stopContending')));
    }
    await loops;
    return { sections: await readSections(files.log), counter: Number(await readFile(files.counter, 'utf8')), starved };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function readSections(log: string): Promise<Section[]> {
  // The text after the last newline is empty or still being written.
  const lines = (await readFile(log, 'utf8')).split('\n').slice(0, -1);
  const sections: Section[] = [];
  const holders: Caller['role'][] = [];
  for (const entry of lines.map((line) => JSON.parse(line) as LogEntry)) {
    if (entry.type === 'enter') {
      holders.push(entry.role);
      sections.push({ worker: entry.worker, role: entry.role, token: BigInt(entry.token), holders: [...holders] });
    } else {
      holders.splice(holders.indexOf(entry.role), 1);
    }
  }
  return sections;
}

/** A turn is a section that follows another worker's section in the same role, so local handovers do not count. */
function findStarved(fleet: Fleet, callers: readonly Caller[], sections: readonly Section[]): string[] {
  return [...new Set(callers.map(({ role }) => role))].flatMap((role) => {
    const order = sections.filter((section) => section.role === role).map(({ worker }) => worker);
    const turns = order.filter((worker, i) => worker !== order[i - 1]);
    return fleet.workers.flatMap(({ name }) => {
      const count = turns.filter((worker) => worker === name).length;
      return count < rounds('mixedFleetTurns') ? [`${name} had ${count} turns as ${role}`] : [];
    });
  });
}

/**
 * Finds the first section whose token is out of order. A writer's token must exceed all earlier tokens. Shared tokens
 * have no order among themselves, and must only exceed the last writer's.
 */
export function findStaleToken(sections: readonly Section[]): Section | undefined {
  let highest = -1n;
  let lastWriter = -1n;
  for (const section of sections) {
    const { role, token } = section;
    if (token <= (role === 'writer' ? highest : lastWriter)) return section;
    if (token > highest) highest = token;
    if (role === 'writer') lastWriter = token;
  }
  return undefined;
}
