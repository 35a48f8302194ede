import { setTimeout as sleep } from 'node:timers/promises';
import { RedisSentinel } from '../../../../support/servers/redis-sentinel.js';
import { ADMIN, type RedisServer } from '../../../../support/servers/redis-server.js';
import { stopAll } from '../../../../support/servers/start-together.js';
import { pollUntil } from '../../../../support/timing/poll-until.js';
import { toSharedTime } from '../../history/recorder.js';
import { ReportError } from '../../report/source.js';
import { readVersions } from '../versions.js';
import { CONTENDERS, control } from './contenders.js';
import { findFlaw, type Outcome, summarize, type Timeline } from './observations.js';
import type { Procedure } from './procedures.js';
import type { Round } from './result.js';
import { MARGIN_MS } from './settings.js';
import { Workers } from './workers.js';

/** The Sentinels demote the old master after about 11 s. */
const DEMOTION_TIMEOUT_MS = 60_000;

/**
 * Takes all libraries through the same failover, with new servers and processes.
 *
 * @throws ReportError if the round does not meet the conditions of a fair comparison
 */
export async function runRound(procedure: Procedure, seed: number): Promise<Round> {
  const deployment = await RedisSentinel.start();
  const sentinels = deployment.sentinels.map(({ host, port }) => ({ host, port }));
  // Every library connects as the administrator, so that no access rule can reject its keys or commands.
  const connection = { ...ADMIN, name: deployment.masterName, sentinels };
  const groups = CONTENDERS.map((contender) => new Workers(contender, connection, seed));
  try {
    await Promise.all(groups.map((workers) => workers.untilReady()));
    await prepare(deployment);
    for (const workers of groups) workers.startTraffic();
    const timeline = await failOver(deployment, procedure, groups);
    const outcomes = await Promise.all(groups.map((workers) => readOutcome(workers, timeline)));
    return { procedure, outcomes: new Map(outcomes), versions: await readVersions(await deployment.master()) };
  } finally {
    await stopAll([...groups, deployment]);
  }
}

/** Waits until the replica acknowledges writes, and gives the Sentinels the timing of production. */
async function prepare(deployment: RedisSentinel): Promise<void> {
  const master = await deployment.master();
  await pollUntil('the replica has caught up', () =>
    master.administer(async (admin) => {
      await admin.incr('caught-up');
      return (await admin.wait(1, 1_000)) === 1;
    }),
  );
  for (const sentinel of deployment.sentinels) await sentinel.useDefaultTiming(deployment.masterName);
}

async function failOver(
  deployment: RedisSentinel,
  procedure: Procedure,
  groups: readonly Workers[],
): Promise<Timeline> {
  const untilAllGetLocks = () => Promise.all(groups.map((workers) => workers.untilEveryProcessGetsLock()));
  const oldMaster = await deployment.master();
  const newMaster = deployment.servers.find((server) => server !== oldMaster)!;
  await untilAllGetLocks();
  await sleep(MARGIN_MS);
  const startedAt = now();
  await procedure.run(deployment, oldMaster, newMaster);
  const haveSwapped = async (): Promise<boolean> =>
    (await readRole(oldMaster)) === 'slave' && (await readRole(newMaster)) === 'master';
  await pollUntil('the servers have swapped their roles', haveSwapped, DEMOTION_TIMEOUT_MS);
  const demotedAt = now();
  await untilAllGetLocks();
  await sleep(MARGIN_MS);
  return { startedAt, demotedAt, endedAt: now() };
}

async function readOutcome(workers: Workers, timeline: Timeline): Promise<[name: string, Outcome]> {
  const { contender } = workers;
  const holds = await workers.readHolds();
  const flaw = findFlaw(holds, timeline, contender === control);
  if (flaw) throw new ReportError(`The round is invalid for ${contender.name}, because ${flaw}. Nothing was written.`);
  return [contender.name, summarize(holds, timeline)];
}

async function readRole(server: RedisServer): Promise<unknown> {
  const [role] = await server.administer((admin) => admin.role());
  return role;
}

function now(): number {
  return toSharedTime(performance.now());
}
