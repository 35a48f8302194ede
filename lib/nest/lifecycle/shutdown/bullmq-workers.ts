import type { DiscoveryService } from '@nestjs/core';
import { addInterceptor } from '../../../core/util/intercept.js';
import { discoverInstances } from '../instances.js';
import { reportUnsafeMissingInternal, warnAboutMissingInternal } from '../missing-internal.js';

/** The part of a BullMQ worker that is used here. */
interface Worker {
  pause(doNotWaitActive: true): Promise<void>;
  close(force?: boolean): Promise<void>;
  /** Private. `close()` waits for it, unless it is forced. */
  whenCurrentJobsFinished?: (reconnect?: boolean) => Promise<void>;
}

/** The part of a WorkerHost of `@nestjs/bullmq` that is used here. Its `worker` getter throws if there is no worker. */
interface WorkerHost {
  readonly worker?: Worker;
}

/** Reports a missing member that {@link closeBullWorkers} needs. Call it after the workers have been created. */
export function checkBullWorkers(discovery: DiscoveryService): void {
  const hosts = findHosts(discovery);

  if (hosts.some((host) => !('worker' in host))) {
    reportUnsafeMissingInternal(
      discovery,
      'WorkerHost.worker',
      'BullMQ workers keep taking jobs during a shutdown, and those jobs can lose their locks.',
      'close the workers in `beforeApplicationShutdown()`',
    );
  }

  if (hosts.flatMap(getWorkers).some((worker) => typeof worker.whenCurrentJobsFinished !== 'function')) {
    warnAboutMissingInternal(
      'Worker.whenCurrentJobsFinished',
      'In `onApplicationShutdown()`, `close(true)` cannot make a BullMQ worker abandon its active jobs. Call it in `beforeApplicationShutdown()`.',
    );
  }
}

/**
 * Stops the application's BullMQ workers from taking further jobs, and resolves when their active jobs have ended.
 * NestJS closes them only after other modules, so a job could lose its connections or its lock halfway.
 */
export async function closeBullWorkers(discovery: DiscoveryService): Promise<void> {
  await Promise.all(findHosts(discovery).flatMap(getWorkers).map(closeWorker));
}

function findHosts(discovery: DiscoveryService): WorkerHost[] {
  return [...discoverInstances(discovery)].flatMap(({ instance }) => {
    const type = Reflect.getPrototypeOf(instance)?.constructor;
    return type && Reflect.hasMetadata('bullmq:processor_metadata', type) ? [instance] : [];
  });
}

function getWorkers(host: WorkerHost): Worker[] {
  try {
    return host.worker ? [host.worker] : [];
  } catch {
    // With `manualRegistration`, the application may never create the worker.
    return [];
  }
}

async function closeWorker(worker: Worker): Promise<void> {
  // If the application paused the worker only after it had closed, BullMQ would reconnect it.
  await worker.pause(true);
  allowLateForce(worker);
  // A pause is not enough, because it does not cancel the request with which an idle worker waits for its next job.
  await worker.close();
}

/** BullMQ ignores `force` once a worker is closing, but the application may rely on it to abandon a long job. */
function allowLateForce(worker: Worker): void {
  let abandonJobs: () => void;
  const forced = new Promise<void>((resolve) => (abandonJobs = resolve));
  addInterceptor(worker, 'whenCurrentJobsFinished', (args, wait) => Promise.race([forced, wait(...args)]));
  addInterceptor(worker, 'close', (args, close) => {
    const [force] = args;
    if (force) abandonJobs();
    // The first call still closes its connections gracefully, which a forced call must not wait for.
    return Promise.race([forced, close(...args)]);
  });
}
