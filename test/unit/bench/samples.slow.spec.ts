import { countFailedCalls, FAILED_CALLS, type Samples, selectBestVariants } from '../../../bench/support/samples.js';

function createVariant(variant: string, waits: number[], failures: number[]): Samples {
  return { case: 'polling', variant, metrics: { wait: waits, [FAILED_CALLS]: failures } };
}

const fast = createVariant('fast', [10, 10, 10], [0, 0, 0]);
const slow = createVariant('slow', [90, 90, 90], [0, 0, 0]);
const failing = createVariant('failing', [5, 5, 15_000], [0, 2, 816]);

it('counts the failed calls of all rounds', () => {
  expect(countFailedCalls(failing)).toBe(818);
  expect(countFailedCalls({ case: 'without that metric', metrics: { wait: [1] } })).toBe(0);
});

it('selects the variant with the best median', () => {
  expect(selectBestVariants([slow, fast], 'less')).toEqual([fast]);
  expect(selectBestVariants([slow, fast], 'more')).toEqual([slow]);
});

it('prefers a variant without failed calls to one with a better median', () => {
  expect(selectBestVariants([failing, slow], 'less')).toEqual([slow]);
  expect(selectBestVariants([slow, failing], 'less')).toEqual([slow]);
});
