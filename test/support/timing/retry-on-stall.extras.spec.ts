import { assertInTime, createRetryOnStall, TimingFailure } from './retry-on-stall.js';
import type { Stall, StallHistory } from './stall-history.js';

const STALLED_CALL = { from: 0, until: 1_000 };
const LATER_CALL = { from: 5_000, until: 6_000 };

/** Each round throws the given errors, one per attempt, and then passes. */
function setUp(stall: Stall) {
  const recorded: string[] = [];
  const history: StallHistory = {
    pauses: [{ from: 0, until: stall.pauseMs }],
    cpuSamples: [{ ...STALLED_CALL, waits: new Map([['thread', stall.delayMs]]) }],
  };
  const monitor = { read: () => Promise.resolve(history), stop: () => Promise.resolve() };
  const retryOnStall = createRetryOnStall(
    () => monitor,
    (reason) => recorded.push(reason),
  );
  const run = (...errors: Error[]): Promise<string> =>
    retryOnStall(async () => {
      const error = errors.shift();
      if (error) throw error;
      return 'passed';
    });
  return { run, recorded };
}

const LONG_STALL = { pauseMs: 1e9, delayMs: 1e9 };
const expired = new TimingFailure('The lease expired', { pauseMs: 100, during: [STALLED_CALL] });
const slow = new TimingFailure('The grant was slow', { delayMs: 100, during: [STALLED_CALL] });

describe('retryOnStall', () => {
  it.each([
    [expired, { pauseMs: 100, delayMs: 100 }, 'The lease expired (machine pause: 100 ms measured, 100 ms required)'],
    [slow, { pauseMs: 0, delayMs: 150 }, 'The grant was slow (machine delay: 150 ms measured, 100 ms required)'],
  ])('retries and records a failure that the stall explains: %s', async (failure, stall, reason) => {
    const { run, recorded } = setUp(stall);
    expect(await run(failure)).toBe('passed');
    expect(recorded).toEqual([reason]);
  });

  it.each([
    [expired, { pauseMs: 99, delayMs: 1e9 }],
    [slow, { pauseMs: 99, delayMs: 99 }],
  ])('fails if the stall is too short: %s', async (failure, stall) => {
    const { run, recorded } = setUp(stall);
    await expect(run(failure)).rejects.toThrow('No stall explains this failure');
    expect(recorded).toEqual([]);
  });

  it.each([
    ['the stall hit another call', [LATER_CALL]],
    ['the stall hit only one of two failed calls', [STALLED_CALL, LATER_CALL]],
    ['the failure names no call', []],
  ])('fails if %s', async (_, during) => {
    const { run } = setUp({ pauseMs: 900, delayMs: 900 });
    const failure = new TimingFailure('Calls failed', { delayMs: 100, during });
    await expect(run(failure)).rejects.toThrow('No stall explains this failure');
  });

  it('never retries another error, however long the stall', async () => {
    const violation = new Error('two holders');
    await expect(setUp(LONG_STALL).run(violation)).rejects.toBe(violation);
  });

  it('retries a round at most twice', async () => {
    const { run, recorded } = setUp(LONG_STALL);
    await expect(run(slow, slow, slow)).rejects.toThrow('No retries are left');
    expect(recorded).toHaveLength(2);
  });

  it('retries at most ten times over all rounds', async () => {
    const { run } = setUp(LONG_STALL);
    for (let round = 0; round < 10; round++) await run(slow);
    await expect(run(slow)).rejects.toThrow('No retries are left');
  });
});

describe('assertInTime', () => {
  it('passes below the limit', () => {
    expect(() => assertInTime('The grant', { from: 10, until: 109 }, 100)).not.toThrow();
  });

  it('requires a delay as long as the excess', () => {
    expect(() => assertInTime('The grant', { from: 10, until: 140 }, 100)).toThrow(
      expect.objectContaining({ explainedBy: { delayMs: 30, during: [{ from: 10, until: 140 }] } }),
    );
  });
});
