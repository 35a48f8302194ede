import type { Contestant } from './contestant.js';
import { monotonicMs } from './monotonic.js';
import { started } from './starting-line.js';

export interface Crowd {
  readonly key: string;
  /** Gives each worker its own key, with `key` as the prefix. */
  readonly ownKeys?: boolean;
  readonly workers: number;
  /** How long to measure, in ms. */
  readonly ms: number;
  /** How long a worker holds the key, in ms. With 0, it only awaits a resolved promise. */
  readonly holdMs?: number;
}

/** The grants of one process. The arrays are columns with one element per grant, and times are in monotonic ms. */
export interface CrowdLog {
  readonly startAt: number;
  readonly worker: Float64Array;
  readonly asked: Float64Array;
  readonly granted: Float64Array;
  /** Recorded just before the release. */
  readonly released: Float64Array;
  /** The fencing tokens, or NaN if the library has none. */
  readonly token: Float64Array;
  /** Lost updates of a counter that the workers of this process increment under the lock. */
  readonly lost: number;
  readonly timedOut: number;
  /** The number of leases that expired before their release. */
  readonly expired: number;
}

/**
 * Waits at the start barrier, then runs the workers of one process. Each worker acquires and releases its key in a
 * loop.
 */
export async function runCrowd(contestant: Contestant, workload: Crowd): Promise<CrowdLog> {
  const { key: shared, ownKeys = false, workers, ms, holdMs = 0 } = workload;
  const columns = {
    worker: [] as number[],
    asked: [] as number[],
    granted: [] as number[],
    released: [] as number[],
    token: [] as number[],
  };
  let counter = 0;
  let timedOut = 0;
  let expired = 0;
  const hold = (): Promise<unknown> =>
    holdMs === 0 ? Promise.resolve() : new Promise((resolve) => setTimeout(resolve, holdMs));

  const startAt = await started();
  const work = async (worker: number): Promise<void> => {
    const key = ownKeys ? shared + String(worker) : shared;
    for (let asked = monotonicMs(); asked < startAt + ms; asked = monotonicMs()) {
      const release = await contestant.acquire(key);
      if (!release) {
        timedOut++;
        continue;
      }
      const granted = monotonicMs();
      const seen = counter;
      await hold();
      counter = seen + 1;
      columns.worker.push(worker);
      columns.asked.push(asked);
      columns.granted.push(granted);
      columns.released.push(monotonicMs());
      columns.token.push(Number(release.token ?? NaN));
      if (!(await release())) expired++;
    }
  };

  await Promise.all(Array.from({ length: workers }, (_, worker) => work(worker)));
  return {
    startAt,
    worker: Float64Array.from(columns.worker),
    asked: Float64Array.from(columns.asked),
    granted: Float64Array.from(columns.granted),
    released: Float64Array.from(columns.released),
    token: Float64Array.from(columns.token),
    lost: columns.worker.length - counter,
    timedOut,
    expired,
  };
}
