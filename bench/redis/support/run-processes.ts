import { inChild } from '../support/child.js';
import type { CrowdLog } from '../support/crowd.js';
import { mostInside, twoInside } from '../support/crowd.figures.js';
import { type Entrant, mustNotHappen, weMustNot } from '../support/entrant.js';
import { StartingLine } from '../support/starting-line.js';
import { crowd } from './crowd.work.js';
import { commandsSent, scriptCommandsOf } from './commands.js';
import { onRedis } from './on-redis.js';

export const WAIT_MS = 15_000;

export interface Crowds {
  /** The number of workers in each process. */
  readonly processes: readonly number[];
  readonly ms: number;
  readonly holdMs?: number;
  /** The maximum number of concurrent holders. Default: an exclusive lock. */
  readonly permits?: number;
}

export interface CrowdsResult {
  readonly logs: readonly CrowdLog[];
  /** The commands that all processes sent to the server, divided by the number of grants. */
  readonly commandsPerGrant: number;
  readonly timedOut: number;
  readonly expired: number;
}

/** Starts a Redis server, and runs processes whose workers all contend for one key. */
export async function crowds(entrant: Entrant, { processes, ...rest }: Crowds): Promise<CrowdsResult> {
  return await onRedis(async ({ url, client }) => {
    const inScripts = await scriptCommandsOf(entrant.module, url);
    const line = new StartingLine(processes.length);
    const input = { ...entrant, ...rest, url, key: 'key', leaseMs: 10_000, waitMs: WAIT_MS };
    const [before, logs] = await Promise.all([
      line.startAt.then(() => commandsSent(client, inScripts)),
      Promise.all(processes.map((workers) => inChild('redis/crowd.work', crowd, { ...input, workers }, line))),
    ]);
    const sent = (await commandsSent(client, inScripts)) - before;
    const grants = logs.reduce((sum, { granted }) => sum + granted.length, 0);
    const timedOut = logs.reduce((sum, log) => sum + log.timedOut, 0);
    const expired = logs.reduce((sum, log) => sum + log.expired, 0);
    const { permits } = rest;
    const tooMany = permits === undefined ? twoInside(logs) : Math.max(0, mostInside(logs) - permits);
    mustNotHappen('too many concurrent holders', tooMany, entrant);
    weMustNot('a worker timed out', timedOut, entrant);
    weMustNot('a lease expired before its release', expired, entrant);
    return { logs, commandsPerGrant: sent / grants, timedOut, expired };
  });
}
