/**
 * The offset between CLOCK_MONOTONIC and `performance.now()`, which counts from the start of the process. A pause
 * between the two reads makes a sample too small, so this takes the maximum.
 */
const OFFSET_MS = Math.max(
  ...Array.from({ length: 1_000 }, () => Number(process.hrtime.bigint()) / 1e6 - performance.now()),
);

/** Returns CLOCK_MONOTONIC in ms, which is comparable across all processes of a machine. */
export function monotonicMs(): number {
  return performance.now() + OFFSET_MS;
}

export async function untilMonotonic(ms: number): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, Math.max(0, ms - monotonicMs())));
}
