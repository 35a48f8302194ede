import { AsyncLocalStorage } from 'node:async_hooks';
import { runTrampolined } from '../../../lib/nest/results/trampoline.js';

function nest(levels: number, innermost: () => void): void {
  runTrampolined(() => (levels > 1 ? nest(levels - 1, innermost) : innermost()));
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
      nest(50, () => order.push('deep'));
      nest(1, () => order.push('shallow'));
    });
    expect(order).toEqual(['deep', 'shallow']);
  });

  it('runs a postponed step in its own async context', () => {
    const storage = new AsyncLocalStorage<string>();
    let seen: string | undefined;
    runTrampolined(() => storage.run('inner', () => nest(200, () => (seen = storage.getStore()))));
    expect(seen).toBe('inner');
  });

  it('runs the postponed steps if the outermost one throws', () => {
    let hasEnded = false;
    const fail = (): void => {
      nest(200, () => (hasEnded = true));
      throw new Error('The step has failed.');
    };

    expect(() => runTrampolined(fail)).toThrow('The step has failed.');
    expect(hasEnded).toBe(true);
  });
});
