import { setTimeout as sleep } from 'node:timers/promises';
import { QueueEntries } from '../history/queue-entries.js';
import type { Team } from '../workload/team.js';
import type { Store } from './store-kind.js';

const POLL_MS = 20;

/**
 * Reads the queues on the server through an admin connection, as evidence that does not depend on the library. Each new entry is
 * recorded in the history and sent to the workers.
 *
 * @returns a function that stops the polling, and rejects if a read has failed
 */
export function watchQueues(store: Store, keys: readonly string[], team: Team): () => Promise<void> {
  const seen = new QueueEntries();
  const stop = new AbortController();
  const polling = (async () => {
    while (!stop.signal.aborted) {
      for (const entry of await store.queued(keys)) {
        if (!seen.add(entry)) continue;
        team.recorder.add({ op: 'queued', entry });
        for (const member of team.members) member.tell({ queued: entry });
      }
      await sleep(POLL_MS);
    }
  })();
  polling.catch(() => undefined);
  return () => {
    stop.abort();
    return polling;
  };
}
