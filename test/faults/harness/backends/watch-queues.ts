import { setTimeout as sleep } from 'node:timers/promises';
import { MIN_HANDOFFS } from '../checker/handoffs.js';
import { QueueEntries } from '../history/queue-entries.js';
import type { WorkerPool } from '../workload/worker-pool.js';
import type { RunningBackend } from './backend-kind.js';

const POLL_MS = 20;
/** Not every waiter gets a handoff: some abort, and on SQL a reader can take the key first. */
const WARM_UP_ENTRIES = 4 * MIN_HANDOFFS;
const WARM_UP_TIMEOUT_MS = 10_000;

export interface QueueWatch {
  /** Resolves when enough waiters have been seen, or after a timeout. The checker fails a run that did not use the queue. */
  warmUp(): Promise<void>;
  /** Stops the polling, and rejects if a read has failed. */
  stop(): Promise<void>;
}

/**
 * Reads the queues on the server through an admin connection, as evidence that does not depend on the library. Each new entry is
 * recorded in the history and sent to the workers.
 */
export function watchQueues(backend: RunningBackend, keys: readonly string[], pool: WorkerPool): QueueWatch {
  const seen = new QueueEntries();
  const stop = new AbortController();
  const polling = (async () => {
    while (!stop.signal.aborted) {
      for (const entry of await backend.queued(keys)) {
        if (!seen.add(entry)) continue;
        pool.recorder.add({ op: 'queued', entry });
        for (const worker of pool.workers) worker.send({ queued: entry });
      }
      await sleep(POLL_MS);
    }
  })();
  polling.catch(() => undefined);
  return {
    async warmUp() {
      const deadline = performance.now() + WARM_UP_TIMEOUT_MS;
      while (seen.size < WARM_UP_ENTRIES && performance.now() < deadline) await sleep(POLL_MS);
    },
    stop() {
      stop.abort();
      return polling;
    },
  };
}
