import { receive, startChild, stopChild } from '../support/child.js';
import { NESTJS_LOCKED } from '../support/subject.js';
import type { GrantLog } from '../support/workload.js';
import type { Client } from './client.js';
import { type Locks, serveRuns } from './node-client.work.js';

export const HANDOVER_OFF = `${NESTJS_LOCKED}, handover off`;

/** Returns nestjs-locked with and without local handover, given its adapter. */
export function getOwnLocks(module: string): Locks {
  return { [NESTJS_LOCKED]: { module, retryMs: 0 }, [HANDOVER_OFF]: { module, retryMs: 0, handOver: false } };
}

/** Starts a Node process with the given locks. */
export function startNodeClient(locks: Locks, url: string): Client {
  const child = startChild('fleet/node-client.work', serveRuns, { locks, url });
  return {
    ready: receive(child),
    run: async (run) => {
      child.send(run);
      return (await receive(child)) as GrantLog;
    },
    stop: () => stopChild(child),
  };
}
