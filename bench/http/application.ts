import type { Measure } from '../support/benchmark.js';
import { withClient } from './requests.js';
import type { ReadStatus } from './serve.js';

export const ROUTE_TURN_MS = 100;
export const WARM_UP_REQUESTS = 10_000;
/**
 * V8 decides early whether to allocate the objects of a code site directly in the old generation, and then keeps that
 * decision. An empty route therefore has one of two levels of cost in each process, with or without this package. That
 * difference is larger than the one to be measured.
 */
export const ROUTE_PROCESS = { execArgv: ['--no-allocation-site-pretenuring'] };
/** These requests precede each turn, and open its connections. */
const LEAD_REQUESTS = 100;

/** Warms up an application, and returns the function that measures the CPU time of a request, in µs. */
export async function prepareApplication(readStatus: ReadStatus, metric: string): Promise<Measure> {
  const { url } = await readStatus();
  await withClient(url, (sendRequests) => sendRequests((sent) => sent < WARM_UP_REQUESTS));

  return ({ ms }) =>
    withClient(url, async (sendRequests) => {
      await sendRequests((sent) => sent < LEAD_REQUESTS);

      const before = await readStatus();
      const until = performance.now() + ms;
      const requests = await sendRequests(() => performance.now() < until);
      const after = await readStatus();
      return { [metric]: (after.cpuMicros - before.cpuMicros) / requests };
    });
}
