import { jest } from '@jest/globals';
import { BatchWindow } from '../../../../lib/backends/mongodb/batch.window.js';

beforeEach(() => {
  jest.useFakeTimers();
});

afterEach(() => {
  jest.useRealTimers();
});

/** Submits batches of the given sizes. `sent` gets each batch when the window lets it pass. */
function submit(sizes: readonly number[], timeoutMs = 2_000) {
  const window = new BatchWindow(() => timeoutMs);
  const sent: { index: number; reply(): void; fail(error: Error): void }[] = [];
  const results = sizes.map((length, index) => {
    const send = () => new Promise<void>((reply, fail) => sent.push({ index, reply, fail }));
    return window.run({ length }, send).catch((error: unknown) => error);
  });
  const getSentAfter = async (ms: number): Promise<number[]> => {
    await jest.advanceTimersByTimeAsync(ms);
    return sent.map(({ index }) => index);
  };
  return { sent, results, getSentAfter };
}

const fullBatches = (count: number): number[] => Array<number>(count).fill(200);

it('does not hold back small batches', async () => {
  const { getSentAfter } = submit(Array<number>(50).fill(10));
  expect(await getSentAfter(0)).toHaveLength(50);
});

it('sends the oldest waiting batch after each reply or failure, and leaves no timer', async () => {
  const { sent, results, getSentAfter } = submit(fullBatches(5));
  expect(await getSentAfter(1_000)).toEqual([0, 1, 2]);

  sent[1]!.reply();
  expect(await getSentAfter(0)).toEqual([0, 1, 2, 3]);

  const error = new Error('refused');
  sent[0]!.fail(error);
  expect(await getSentAfter(0)).toEqual([0, 1, 2, 3, 4]);

  for (const batch of sent) batch.reply();
  expect(await Promise.all(results)).toEqual([error, undefined, undefined, undefined, undefined]);
  expect(jest.getTimerCount()).toBe(0);
});

it.each([
  [400, 300],
  [2_000, 1_500],
  [60_000, 1_500],
])('with a timeout of %i ms, stops counting a batch after %i ms', async (timeoutMs, hangsAfterMs) => {
  const { sent, getSentAfter } = submit(fullBatches(7), timeoutMs);
  expect(await getSentAfter(hangsAfterMs - 1)).toHaveLength(3);
  expect(await getSentAfter(1)).toHaveLength(6);

  // Its late reply must not make room a second time.
  sent[0]!.reply();
  expect(await getSentAfter(0)).toHaveLength(6);
});

it('never sends a batch that has waited for the whole timeout', async () => {
  const { results, getSentAfter } = submit(fullBatches(7));
  await getSentAfter(2_000);
  expect(await results[6]).toMatchObject({ code: 'LOCK_BACKEND', outcome: 'not-applied', transient: true });
  expect(await getSentAfter(10_000)).toHaveLength(6);
});
