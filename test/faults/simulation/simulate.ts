import assert from 'node:assert/strict';
import { Checker } from './checker.js';
import { Fleet, type Process } from './fleet.js';
import { LATE_JOB_KEY, LateJob } from './late-job.js';
import { KEYS, LEADER_KEY, Workload } from './workload.js';

const PROCESSES = 5;
const HEALTHY_MS = 15_000;
const FAULTY_MS = 60_000;
/** Enough for the last fault to end, for its leases to expire, and for the waiting calls to run. */
const RECOVERY_MS = 90_000;

/** Enough for the last fault to end, and for the last pause to reach the store. */
const LAST_FAULT_MS = 20_000;

export interface Run {
  readonly history: readonly string[];
  readonly counts: ReadonlyMap<string, number>;
}

/**
 * Runs the workload without faults, then with faults, and then checks that the fleet recovers.
 *
 * @throws the first violation
 */
export async function simulate(seed: number): Promise<Run> {
  const fleet = new Fleet(seed);
  const checker = new Checker(fleet);
  const workload = new Workload(fleet, checker);
  await injectFaults(fleet, checker, workload, [...KEYS, LEADER_KEY]);

  const hasSettled = (): boolean => workload.unsettled.every(({ stoppedUntil }) => stoppedUntil === Infinity);
  await fleet.advance(RECOVERY_MS, hasSettled);
  assert.ok(hasSettled(), 'a call never settled');
  await fleet.start().run((locks) => locks.using(KEYS, { wait: '40s' }, () => undefined));
  const hasLeader = (): boolean =>
    checker.getHolders(LEADER_KEY).some(({ process }) => getLive(fleet).includes(process));
  await fleet.advance(RECOVERY_MS, hasLeader);
  assert.ok(hasLeader(), 'no process became leader');
  return { history: fleet.history, counts: checker.counts };
}

/** Like {@link simulate}, for a job with `maxHold` whose runs hang or end late. */
export async function simulateLateJob(seed: number): Promise<Run> {
  const fleet = new Fleet(seed);
  const checker = new Checker(fleet);
  const job = new LateJob(fleet, checker);
  await injectFaults(fleet, checker, job, [LATE_JOB_KEY]);

  // A tick of a paused job returns at once, which would look like a recovery.
  const fleetProcesses = getLive(fleet);
  await fleet.advance(LAST_FAULT_MS);
  await fleet.start().run((locks) => locks.resumeJob(LATE_JOB_KEY));

  const endedAt = fleet.now;
  const hasRecovered = (): boolean => fleetProcesses.every((process) => job.isWorking(process, endedAt));
  await fleet.advance(RECOVERY_MS, hasRecovered);
  assert.ok(hasRecovered(), 'a hung run stopped the job in its process');
  return { history: fleet.history, counts: checker.counts };
}

function getLive(fleet: Fleet): Process[] {
  return fleet.processes.filter(({ stoppedUntil }) => stoppedUntil < Infinity);
}

/** Starts the processes, and runs the healthy and the faulty phase. The faults prefer the holders of `keys`. */
async function injectFaults(
  fleet: Fleet,
  checker: Checker,
  workload: Pick<Workload, 'phase' | 'start'>,
  keys: readonly string[],
): Promise<void> {
  const start = (faultRate: number): void => {
    const link = { roundTripMs: fleet.pick([2, 20, 60]), hasFullReplies: fleet.random() < 0.5, faultRate };
    const process = fleet.start({ ...link, staleHintRate: fleet.pick([0.1, 0.9]) });
    // A lease allows for a drift of 1 %.
    process.clockRate = fleet.between(0.991, 1.009);
    process.wallOffsetMs = fleet.between(-2_000, 2_000);
    workload.start(process);
  };

  for (let i = 0; i < PROCESSES; i++) start(0);
  await fleet.advance(HEALTHY_MS);

  workload.phase = 'faulty';
  const faultRate = fleet.pick([0.002, 0.01, 0.03]);
  for (const { link } of fleet.processes) link.faultRate = faultRate;
  while (fleet.now < HEALTHY_MS + FAULTY_MS) {
    // A fault matters most while its victim holds a lock.
    const holders = checker.getHolders(fleet.pick(keys)).map(({ process }) => process);
    const victim = getLive(fleet).find((process) => holders.includes(process)) ?? fleet.pick(getLive(fleet));
    const fault = fleet.pick(['pause', 'pause', 'cut', 'cut', 'crash']);
    const until = fleet.now + fleet.between(0, 15_000);
    checker.count(victim, fault);
    if (fault === 'cut') victim.link.cutUntil = until;
    else victim.stoppedUntil = fault === 'pause' ? until : Infinity;
    if (fault === 'crash') start(faultRate);
    await fleet.advance(fleet.between(0, 10_000));
  }

  workload.phase = 'ended';
  for (const { link } of fleet.processes) link.faultRate = 0;
}
