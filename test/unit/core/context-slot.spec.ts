import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import { ContextSlot } from '../../../lib/core/async-context/context-slot.js';
import { findSurvivors } from '../../support/collect-garbage.js';

const [first, second] = [new ContextSlot<unknown>(), new ContextSlot<unknown>()];
const read = (): unknown[] => [first.getStore(), second.getStore()];

it.each(['outer', 'inner', undefined])('sets one slot to %s, and passes the arguments on', (value) => {
  const work = (argument: number): unknown[] => [...read(), argument];
  expect(first.run('outer', () => second.run('other', () => first.run(value, work, 1)))).toEqual([value, 'other', 1]);
});

it('separates concurrent tasks', async () => {
  const start = (value: number) => second.run(value, () => setImmediate().then(read));
  const [one, two] = await first.run('outer', () => Promise.all([start(1), start(2)]));
  expect({ one, two }).toEqual({ one: ['outer', 1], two: ['outer', 2] });
  expect(read()).toEqual([undefined, undefined]);
});

it('restores the outer value after an error', () => {
  first.run('outer', () => {
    expect(() =>
      first.run('inner', () => {
        throw new Error('failed');
      }),
    ).toThrow('failed');
    expect(first.getStore()).toBe('outer');
  });
});

it('does not keep a replaced value alive', async () => {
  const outer = new WeakRef({});
  const resume = first.run(outer.deref(), () => first.run('inner', () => AsyncLocalStorage.snapshot()));
  expect(await findSurvivors([outer])).toHaveLength(0);
  expect(resume(read)).toEqual(['inner', undefined]);
});
