import { randomUUID } from 'node:crypto';
import { runInChild } from '../support/child.js';
import { countExclusionViolations, countTokenViolations } from '../support/grant-metrics.js';
import { StartBarrier } from '../support/start-barrier.js';
import { assertLibraryGuarantee, assertNoViolations, type Subject } from '../support/subject.js';
import type { GrantLog } from '../support/workload.js';
import { runJavaClients } from './java-clients.js';
import { runKazoo } from './kazoo.js';
import type { Peer, PeerGroup } from './peer-groups.js';
import { type PeerWorkload, runWorkers } from './workers.work.js';

const TIMES = { leaseMs: 10_000, waitMs: 15_000 };
/** How long a Node or Python process locks private keys before the workload. */
const WARM_UP_MS = 2_000;

/** For a peer, `module` is only a name in error messages. */
export interface PeerSubject extends Subject {
  readonly peer?: Peer;
}

export interface RunOptions {
  readonly processes: number;
  /** The number of workers per process. */
  readonly workers: number;
  readonly ms: number;
  readonly holdMs?: number;
  readonly ownKeys?: boolean;
}

/** Runs processes whose workers contend for one key or each use their own. Rejects if any process fails. */
export async function runProcesses(
  group: PeerGroup,
  subject: PeerSubject,
  { processes, ...size }: RunOptions,
): Promise<readonly GrantLog[]> {
  const url = await group.getUrl();
  // The cases share a server, and each library stores a key in its own format.
  const key = `key-${randomUUID().slice(0, 8)}-`;
  const input = { ...subject, ownKeys: false, ...size, ...TIMES, url, key, warmUpMs: WARM_UP_MS };
  const logs = await runClients(input, processes);
  if (!size.ownKeys) {
    assertNoViolations('two concurrent holders', countExclusionViolations(logs), subject);
    assertLibraryGuarantee('a token did not increase', countTokenViolations(logs), subject);
  }
  const sum = (name: 'timedOut' | 'expired'): number => logs.reduce((total, log) => total + log[name], 0);
  assertLibraryGuarantee('a worker timed out', sum('timedOut'), subject);
  assertLibraryGuarantee('a lease expired before its release', sum('expired'), subject);
  return logs;
}

function runClients(input: PeerSubject & PeerWorkload, processes: number): Promise<GrantLog[]> {
  const { peer } = input;
  if (typeof peer === 'object') return runJavaClients(peer.java, peer.kind, processes, input);
  const barrier = new StartBarrier(processes);
  return Promise.all(
    Array.from({ length: processes }, () =>
      peer === 'kazoo' ? runKazoo(input, barrier) : runInChild('peers/workers.work', runWorkers, input, barrier),
    ),
  );
}
