import { jest } from '@jest/globals';
import { BatchWindow } from '../../../../lib/backends/mongodb/batch.window.js';

beforeEach(() => {
  jest.useFakeTimers();
});

afterEach(() => {
  jest.useRealTimers();
});

/** `sent` gets each submitted batch when the window lets it pass. */
function createWindow(timeoutMs = 2_000) {
  const window = new BatchWindow(() => timeoutMs);
  const sent: { index: number; reply(): void; fail(error: Error): void }[] = [];

  const submit = (count: number, length = 200) =>
    Array.from({ length: count }, (_, index) => {
      const send = () => new Promise<void>((reply, fail) => sent.push({ index, reply, fail }));
      return window.run({ length }, send).catch((error: unknown) => error);
    });
  const getSentAfter = async (ms: number): Promise<number[]> => {
    await jest.advanceTimersByTimeAsync(ms);
    return sent.map(({ index }) => index);
  };
  const completeRoundTrip = async (ms: number): Promise<void> => {
    const results = submit(1);
    await getSentAfter(ms);
    sent.pop()!.reply();
    await Promise.all(results);
  };
  return { sent, submit, getSentAfter, completeRoundTrip };
}

it('does not hold back small batches', async () => {
  const { submit, getSentAfter } = createWindow();
  void submit(50, 10);
  expect(await getSentAfter(0)).toHaveLength(50);
});

it('sends the oldest waiting batch after each reply or failure, and leaves no timer', async () => {
  const { sent, submit, getSentAfter, completeRoundTrip } = createWindow();
  await completeRoundTrip(20);
  const results = submit(5);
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
  ['a distant server', [400], 0, 10],
  ['a nearby server with a slow reply', [20, 400], 0, 3],
  ['a server that has become distant', [20, 400], 61_000, 10],
])('sets the limit for %s', async (_server, roundTrips, pauseMs, batches) => {
  const { submit, getSentAfter, completeRoundTrip } = createWindow();
  for (const ms of roundTrips) {
    await getSentAfter(pauseMs);
    await completeRoundTrip(ms);
  }
  void submit(20);
  expect(await getSentAfter(0)).toHaveLength(batches);
});

it.each([
  [400, 300],
  [2_000, 1_500],
  [60_000, 1_500],
])('with a timeout of %i ms, holds nothing back while a batch is older than %i ms', async (timeoutMs, overdueMs) => {
  const { sent, submit, getSentAfter } = createWindow(timeoutMs);
  void submit(3);
  await getSentAfter(overdueMs - 1);
  void submit(4);
  expect(await getSentAfter(0)).toHaveLength(3);
  expect(await getSentAfter(1)).toHaveLength(7);

  for (const batch of sent.slice(0, 3)) batch.fail(new Error('closed'));
  await getSentAfter(0);
  void submit(1);
  expect(await getSentAfter(0)).toHaveLength(7);
});

it('limits the wait behind a server that replies slowly', async () => {
  const { sent, submit, getSentAfter, completeRoundTrip } = createWindow();
  await completeRoundTrip(20);
  void submit(10);
  await getSentAfter(1_000);
  for (const batch of [...sent]) batch.reply();

  expect(await getSentAfter(499)).toHaveLength(6);
  expect(await getSentAfter(1)).toHaveLength(10);
});
