import { acquireOrThrow, type AdapterSettings, loadAdapter } from '../support/adapter.js';
import { monotonicMs, untilMonotonic } from '../support/monotonic.js';
import { waitForStart } from '../support/start-barrier.js';
import type { Subject } from '../support/subject.js';
import { listArrivals, type Load } from './arrivals.js';
import { type RequestOptions, type RequestRecord, runRequests } from './requests.js';

/** The number of concurrent locks with which a process opens its connections before the start. */
export const CONNECTIONS = 10;

type LoadInput = Subject & AdapterSettings & Load & RequestOptions & { readonly index: number };

/** Runs the requests that arrive at the process with the given index. */
export async function serveRequests(input: LoadInput): Promise<RequestRecord[]> {
  const adapter = await (await loadAdapter(input.module)).open(input);
  const warmUp = async (_: unknown, i: number): Promise<void> => {
    const release = await acquireOrThrow(adapter, `warm-up ${String(input.index)} ${String(i)}`);
    await release();
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, warmUp));
  const own = listArrivals(input).filter(({ process }) => process === input.index);
  const startAt = await waitForStart();
  // The warm-up starts with a request in every process, so that locks that connect on their first wait do so now.
  const requests = await runRequests(adapter, [startAt, ...own.map(({ at }) => startAt + at)], input);
  // An early exit would take CPU time from the processes that still have requests.
  if (monotonicMs() < startAt + input.ms) await untilMonotonic(startAt + input.ms);
  await adapter.close();
  return requests;
}
