import { AsyncLocalStorage } from 'node:async_hooks';
import { runTrampolined } from '../../../lib/nest/results/trampoline.js';

function nest(levels: number, innermost: () => void): void {
  runTrampolined(() => (levels > 1 ? nest(levels - 1, innermost) : innermost()));
}

/** Nests steps until one is postponed. Only that one calls `onRun`. */
function postpone(onRun: () => void): void {
  let [hasRun, isPostponed] = [false, false];
  runTrampolined(() => {
    hasRun = true;
    if (isPostponed) onRun();
    else postpone(onRun);
  });
  isPostponed = !hasRun;
}

describe('runTrampolined()', () => {
  it('ends more nested steps than the stack has frames, before the outermost one returns', () => {
    let hasEnded = false;
    nest(100_000, () => (hasEnded = true));
    expect(hasEnded).toBe(true);
  });

  it('does not let a shallow step overtake a postponed one', () => {
    const order: string[] = [];
    runTrampolined(() => {
      postpone(() => order.push('deep'));
      nest(1, () => order.push('shallow'));
    });
    expect(order).toEqual(['deep', 'shallow']);
  });

  it('runs a postponed step in its own async context', () => {
    const storage = new AsyncLocalStorage<string>();
    let seen: string | undefined;
    runTrampolined(() => storage.run('inner', () => postpone(() => (seen = storage.getStore()))));
    expect(seen).toBe('inner');
  });

  it('still works after the application has caught a stack overflow', () => {
    const stepAtEveryDepth = (): void => {
      try {
        stepAtEveryDepth();
      } catch {
        runTrampolined(() => undefined);
      }
    };

    let hasEnded = false;
    stepAtEveryDepth();
    nest(100_000, () => (hasEnded = true));
    expect(hasEnded).toBe(true);
  });

  it('runs the postponed steps if the outermost one throws', () => {
    let hasEnded = false;
    const fail = (): void => {
      postpone(() => (hasEnded = true));
      throw new Error('The step has failed.');
    };

    expect(() => runTrampolined(fail)).toThrow('The step has failed.');
    expect(hasEnded).toBe(true);
  });
});
