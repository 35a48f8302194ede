import { Cancellation, onAbort, type StopSignal } from '../../../lib/core/util/cancellation.js';

interface Source {
  readonly signal: StopSignal;
  readonly abort: (reason: string) => void;
}

function createCancellation(): Source {
  const cancellation = new Cancellation();
  return { signal: cancellation, abort: (reason) => cancellation.abort(reason) };
}

function createAbortSignal(): Source {
  const controller = new AbortController();
  return { signal: controller.signal, abort: (reason) => controller.abort(reason) };
}

describe.each([
  ['a Cancellation', createCancellation],
  ['an AbortSignal', createAbortSignal],
])('%s', (_, create) => {
  it('calls its listeners once, in order, and keeps the first reason', () => {
    const { signal, abort } = create();
    const calls: unknown[] = [];
    onAbort(signal, () => calls.push(['first', signal.aborted, signal.reason]));
    onAbort(signal, () => calls.push('second'));
    expect(signal.aborted).toBe(false);

    abort('disconnected');
    abort('closed');
    expect(calls).toEqual([['first', true, 'disconnected'], 'second']);
    expect(signal.reason).toBe('disconnected');
  });

  it('skips a listener that is removed before or during the abort', () => {
    const { signal, abort } = create();
    const calls: string[] = [];
    const removeBefore = onAbort(signal, () => calls.push('removed before'));
    onAbort(signal, () => removeDuring());
    const removeDuring = onAbort(signal, () => calls.push('removed during'));
    onAbort(signal, () => calls.push('kept'));

    removeBefore();
    abort('disconnected');
    expect(calls).toEqual(['kept']);
  });

  it('calls a late listener of onAbort() at once, and never one of addEventListener()', () => {
    const { signal, abort } = create();
    const calls: string[] = [];

    onAbort(signal, () => {
      signal.addEventListener('abort', () => calls.push('addEventListener'));
      onAbort(signal, () => calls.push('onAbort'));
    });
    abort('disconnected');
    expect(calls).toEqual(['onAbort']);
  });
});
