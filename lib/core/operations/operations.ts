/*
 * Makes a Locker visible to operators: heartbeats, inspection, revocation and logs.
 *
 * Locking does almost nothing for this. The first use of a key starts a timer, which samples the local queues once a
 * second and stops when the Locker is idle again. A lock that is released before it is a second old is never reported.
 * Heartbeats are samples, so no grant ever depends on them, and their failures never reach a caller.
 */

import type { BackendClient } from '../backend/backend-client.js';
import { getMaxRecordLength } from '../contract/marks.js';
import type { KeyQueue } from '../queue/key-queue.js';
import type { Clock } from '../time/clock.js';
import { HeartbeatLoop } from './heartbeat/heartbeat-loop.js';
import { HEARTBEAT_INTERVAL_MS } from './heartbeat/heartbeat-record.js';
import { HeartbeatSlots } from './heartbeat/heartbeat-slots.js';
import { HeartbeatWriter } from './heartbeat/heartbeat-writer.js';
import { PageWriter } from './heartbeat/page-writer.js';
import { IncidentLog, type LockLogger } from './incident-log.js';
import { IncidentReporter } from './incident-reporter.js';
import { Inspector } from './inspector.js';
import { JobDirectory } from './job-directory.js';
import { LocalActivity } from './local-activity.js';
import { Revoker } from './revoker.js';

export interface OperationsOptions {
  readonly lockerId: string;
  readonly instance: string;
  readonly heartbeat: boolean;
  readonly logger: LockLogger | undefined;
}

/** Creates and connects the parts of this folder for one Locker. */
export class Operations {
  readonly inspector: Inspector;
  readonly revoker: Revoker;
  readonly jobs: JobDirectory;
  readonly incidents: IncidentReporter;
  readonly #heartbeats: HeartbeatLoop;

  constructor(
    client: BackendClient,
    clock: Clock,
    getQueues: () => readonly KeyQueue[],
    { lockerId, instance, heartbeat, logger }: OperationsOptions,
  ) {
    const slots = new HeartbeatSlots(client);
    const local = new LocalActivity(lockerId, instance, clock, getQueues);
    const getProblem = (): string | undefined => (heartbeat ? this.#heartbeats.problem : '`heartbeat` is false.');
    this.inspector = new Inspector(client, clock, slots, local, getProblem);
    this.revoker = new Revoker(client, clock, slots, local.grants, this.inspector);

    const log = logger && new IncidentLog(logger, clock, this.inspector);
    this.jobs = new JobDirectory(client, clock, this.inspector, (error) =>
      log?.logReportingFailure('This process could not add its jobs to the list that jobs() shows.', error),
    );

    let writer: HeartbeatWriter | undefined;
    if (heartbeat && client.backend.marks) {
      writer = new HeartbeatWriter(slots, new PageWriter(client, clock, slots), clock, {
        lockerId,
        createRecord: (at) => local.createRecord(at, HEARTBEAT_INTERVAL_MS),
        getMaxLength: () => getMaxRecordLength(client.backend),
        revoke: (commands) => local.grants.revokeAll(commands),
        onPageFailure: (error) =>
          log?.logReportingFailure('Some locks of this process cannot be listed or revoked.', error),
      });
    }

    this.#heartbeats = new HeartbeatLoop(client, clock, local, writer, log);
    this.incidents = new IncidentReporter(client, clock, this.#heartbeats, log);
  }

  /** Call this after the last lease has ended. The backend client waits for the final write. */
  close(): void {
    this.jobs.close();
    this.incidents.flush();
    this.#heartbeats.close();
  }
}
