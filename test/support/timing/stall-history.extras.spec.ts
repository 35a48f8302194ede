import { measureStall, type StallHistory } from './stall-history.js';

/** Returns a history in which two threads each waited for the given time in consecutive seconds. */
function withCpuWaits(waitsMs: readonly number[]): StallHistory {
  const cpuSamples = waitsMs.map((ms, second) => ({
    from: second * 1_000,
    until: (second + 1) * 1_000,
    waits: new Map(Object.entries({ client: ms, server: ms })),
  }));
  return { pauses: [], cpuSamples };
}

describe('measureStall', () => {
  const call = { from: 1_500, until: 2_500 };

  it.each([
    ['before', { from: 0, until: 1_400 }, 0],
    ['at the start of', { from: 1_200, until: 1_600 }, 400],
    ['inside', { from: 1_600, until: 1_900 }, 300],
    ['at the end of', { from: 2_400, until: 2_900 }, 500],
    ['after', { from: 2_600, until: 4_000 }, 0],
  ])('counts a pause only if it overlaps the call: %s the call', (_, pause, ms) => {
    expect(measureStall({ pauses: [pause], cpuSamples: [] }, call)).toEqual({ pauseMs: ms, delayMs: ms });
  });

  it("adds up one thread's CPU waits around the call, and ignores the rest of the round", () => {
    expect(measureStall(withCpuWaits([900, 30, 40, 900]), call)).toEqual({ pauseMs: 0, delayMs: 70 });
  });

  it('takes the worst part of a period that is longer than a call', () => {
    const history = withCpuWaits([50, 50, 50, 200, 300, 50]);
    expect(measureStall(history, { from: 0, until: 6_000 }, 1_000).delayMs).toBe(500);
  });
});
