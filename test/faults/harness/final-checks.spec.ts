import { FinalChecks, MAX_EXTENSION_MS, type Timing } from './final-checks.js';
import type { RunningBackend } from './backends/backend-kind.js';

/** Longer than the timeout of the residue check, which is 250 ms with a lease of 0. */
const READ_MS = 300;

/** A simulated clock that only advances when a test or the code under test moves it. */
class FakeTiming implements Timing {
  #now = 0;
  #stalledMs = 0;

  now(): number {
    return this.#now;
  }

  sleep(ms: number): Promise<void> {
    this.#now += ms;
    return Promise.resolve();
  }

  /** Advances the clock like `sleep()`, and also reports the time as scheduler delay. */
  stall(ms: number): Promise<void> {
    this.#stalledMs += ms;
    return this.sleep(ms);
  }

  async withSchedulerDelay<T>(work: () => Promise<T>): Promise<{ result: T; delayMs: number }> {
    const before = this.#stalledMs;
    const result = await work();
    return { result, delayMs: this.#stalledMs - before };
  }
}

/** A backend that has a leftover lock until the given read. Each read first waits for `delay`. */
function slowBackend(cleanAtRead: number, delay: () => Promise<void>): RunningBackend {
  let reads = 0;
  const residue = async (): Promise<string[]> => {
    await delay();
    return ++reads < cleanAtRead ? ['a lock'] : [];
  };
  return { residue } as Partial<RunningBackend> as RunningBackend;
}

/** Stalls this process for real, as a busy machine would. */
async function blockEventLoop(): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, 3));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, READ_MS);
}

describe('the checks at the end of a run', () => {
  let timing: FakeTiming;
  let checks: FinalChecks;
  const stall = (): Promise<void> => timing.stall(READ_MS);

  beforeEach(() => {
    timing = new FakeTiming();
    checks = new FinalChecks(timing);
  });

  it('count a check that only passed because a stall extended its timeout', async () => {
    expect(await checks.checkResidue(slowBackend(3, stall), 0, 'F01')).toEqual([]);
    expect(checks.stallExcuses).toBe(1);
  });

  it('fail the same check if the time passed without a stall', async () => {
    const slow = slowBackend(3, () => timing.sleep(READ_MS));
    expect(await checks.checkResidue(slow, 0, 'F01')).toMatchObject([{ rule: 'residue' }]);
    expect(checks.stallExcuses).toBe(0);
  });

  it('do not count a stall if the check did not need the extension', async () => {
    expect(await checks.checkResidue(slowBackend(2, stall), 0, 'F01')).toEqual([]);
    expect(checks.stallExcuses).toBe(0);
  });

  it('extend a timeout only up to the maximum', async () => {
    expect(await checks.checkResidue(slowBackend(Infinity, stall), 0, 'F01')).toMatchObject([{ rule: 'residue' }]);
    expect(timing.now()).toBeGreaterThan(MAX_EXTENSION_MS);
    // The original timeout and the last two polls come on top of the extension.
    expect(timing.now()).toBeLessThan(MAX_EXTENSION_MS + 3 * READ_MS);
  });

  it('give up on the real clock although the machine keeps stalling', async () => {
    const real = new FinalChecks();
    expect(await real.checkResidue(slowBackend(Infinity, blockEventLoop), 0, 'F01')).toMatchObject([
      { rule: 'residue' },
    ]);
    expect(real.stallExcuses).toBe(0);
  });
});
