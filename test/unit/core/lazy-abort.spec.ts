import { LazyAbort } from '../../../lib/core/util/lazy-abort.js';

describe('LazyAbort', () => {
  test('returns one aborted signal, whether it is first read before or after the abort', () => {
    const early = new LazyAbort();
    const { signal } = early;
    let abortEvents = 0;
    signal.addEventListener('abort', () => abortEvents++);
    early.abort();
    expect([early.aborted, early.signal === signal, signal.aborted, abortEvents]).toEqual([true, true, true, 1]);
    const late = new LazyAbort();
    expect(late.aborted).toBe(false);
    late.abort();
    expect([late.aborted, late.signal.aborted]).toEqual([true, true]);
  });

  test('calls each listener once, even if it is added after the abort or aborts again', () => {
    const abort = new LazyAbort();
    const called: string[] = [];
    abort.onAbort(() => {
      called.push('early');
      abort.abort();
    });
    abort.abort();
    abort.onAbort(() => called.push('late'));
    abort.abort();
    expect(called).toEqual(['early', 'late']);
  });
});
