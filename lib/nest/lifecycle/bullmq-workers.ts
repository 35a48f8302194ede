import type { DiscoveryService } from '@nestjs/core';
import { discoverInstances } from './instances.js';

/** The part of a BullMQ worker that is used here. */
interface Worker {
  pause(doNotWaitActive: true): Promise<void>;
  close(force?: boolean): Promise<void>;
  /** Private. `close()` waits for it, unless it is forced. */
  whenCurrentJobsFinished?: (reconnect?: boolean) => Promise<void>;
}

/** The part of a WorkerHost of `@nestjs/bullmq` that is used here. Its `worker` getter throws if there is no worker. */
interface WorkerHost {
  readonly _worker?: Worker;
}

/**
 * Stops the application's BullMQ workers from taking further jobs, and resolves when their active jobs have ended.
 * NestJS closes them only after other modules, so a job could lose its connections or its lock halfway.
 */
export async function closeBullWorkers(discovery: DiscoveryService): Promise<void> {
  const closing: Promise<void>[] = [];
  for (const { instance } of discoverInstances(discovery)) {
    const type = Reflect.getPrototypeOf(instance)?.constructor;
    const isProcessor = type && Reflect.hasMetadata('bullmq:processor_metadata', type);
    const worker = isProcessor ? (instance as WorkerHost)._worker : undefined;
    if (worker) closing.push(closeWorker(worker));
  }
  await Promise.all(closing);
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
  const waitForJobs = worker.whenCurrentJobsFinished?.bind(worker);
  if (waitForJobs) worker.whenCurrentJobsFinished = (reconnect) => Promise.race([forced, waitForJobs(reconnect)]);
  const close = worker.close.bind(worker);
  worker.close = (force) => {
    if (force) abandonJobs();
    // The first call still closes its connections gracefully, which a forced call must not wait for.
    return Promise.race([forced, close(force)]);
  };
}
