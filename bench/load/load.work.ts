import { acquireOrThrow, type AdapterSettings, loadAdapter, type LockAdapter } from '../support/adapter.js';
import { monotonicMs, untilMonotonic } from '../support/monotonic.js';
import { waitForStart } from '../support/start-barrier.js';
import type { Subject } from '../support/subject.js';
import { listArrivals, type Load } from './arrivals.js';
import { type RequestOptions, type RequestRecord, runRequests } from './requests.js';

/** The number of concurrent locks with which a process opens its connections before the start. */
export const CONNECTIONS = 10;
const CONNECT_ATTEMPTS = 3;

type LoadInput = Subject & AdapterSettings & Load & RequestOptions & { readonly index: number };

/** Runs the requests that arrive at the process with the given index. */
export async function serveRequests(input: LoadInput): Promise<RequestRecord[]> {
  const adapter = await (await loadAdapter(input.module)).open(input);
  const keys = Array.from({ length: CONNECTIONS }, (_, i) => `warm-up ${String(input.index)} ${String(i)}`);
  await Promise.all(keys.map((key) => connect(adapter, key)));
  const own = listArrivals(input).filter(({ process }) => process === input.index);
  const startAt = await waitForStart();
  // The warm-up starts with a request in every process, so that locks that connect on their first wait do so now.
  const requests = await runRequests(adapter, [startAt, ...own.map(({ at }) => startAt + at)], input);
  // An early exit would take CPU time from the processes that still have requests.
  if (monotonicMs() < startAt + input.ms) await untilMonotonic(startAt + input.ms);
  await adapter.close();
  return requests;
}

/** Takes a first lock. That can time out while all processes start at once, and the new server creates its schema. */
async function connect(adapter: LockAdapter, key: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      const release = await acquireOrThrow(adapter, `${key} ${String(attempt)}`);
      await release();
      return;
    } catch (error) {
      if (attempt === CONNECT_ATTEMPTS) throw error;
    }
  }
}
