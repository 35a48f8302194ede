import fc from 'fast-check';
import { RECIPES } from '../../../../lib/backends/zookeeper/recipe/lock-node.js';
import { hasWaiters, getQueuePosition } from '../../../../lib/backends/zookeeper/recipe/queue.js';
import { casesOf } from '../../../support/rounds.js';

const NAMES = RECIPES.mutex;

/** The children of one key's node, and what each of them knows: it looks again only when one that was in its way has gone. */
class Queue {
  #next = 0;
  readonly #seen = new Map<string, readonly string[]>();

  get names(): string[] {
    return [...this.#seen.keys()];
  }

  get holders(): string[] {
    return this.names.filter((name) => this.#seen.get(name)?.length === 0);
  }

  /** @param permits 1: wants the key alone; Infinity: shares it with any number */
  enter(permits: number): string {
    const wish =
      permits === 1
        ? ({ mode: 'exclusive' } as const)
        : ({ mode: 'shared', permits: permits === Infinity ? undefined : permits } as const);
    const name = NAMES.getPrefix('me', wish) + String(this.#next++).padStart(10, '0');
    this.#seen.set(name, []);
    this.#look(name);
    return name;
  }

  /** @returns how many it wakes */
  leave(name: string): number {
    this.#seen.delete(name);
    const woken = this.names.filter((other) => this.#seen.get(other)?.includes(name));
    for (const other of woken) this.#look(other);
    return woken.length;
  }

  #look(name: string): void {
    // In no order, as the server tells them.
    this.#seen.set(name, getQueuePosition(name, this.names.toReversed(), NAMES).blockers);
  }
}

/** Who holds the key in a queue in which nobody is passed over. */
function dueHolders(names: readonly string[]): string[] {
  let most = Infinity;
  return names.filter((name, before) => {
    most = Math.min(most, NAMES.parsePermits(name));
    return before < most;
  });
}

describe('the queue of a key in ZooKeeper', () => {
  it('grants the key to whom it is due, at once, and to nobody else, whoever comes and goes', () => {
    const step = fc.oneof(
      fc.record({ enter: fc.constantFrom(1, 2, 3, 5, Infinity) }),
      fc.record({ leave: fc.nat({ max: 20 }) }),
    );
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const queue = new Queue();
        for (const taken of steps) {
          if ('enter' in taken) queue.enter(taken.enter);
          else if (queue.names.length > 0) queue.leave(queue.names[taken.leave % queue.names.length] as string);
          const { names, holders } = queue;
          expect(holders).toEqual(dueHolders(names));
          expect(holders.length).toBeLessThanOrEqual(
            Math.min(Infinity, ...holders.map((one) => NAMES.parsePermits(one))),
          );
          expect(hasWaiters(names.toReversed(), NAMES)).toBe(holders.length < names.length);
        }
      }),
      casesOf(10_000),
    );
  });

  it.each([
    ['who wants the key alone wakes one', 1, 1],
    ['who gives one of five permits back wakes five at most', 5, 5],
  ])('%s, however many wait', (_what, permits, most) => {
    const queue = new Queue();
    const [first] = Array.from({ length: 100 }, () => queue.enter(permits));
    expect(queue.leave(first as string)).toBeLessThanOrEqual(most);
    expect(queue.holders).toHaveLength(permits);
  });

  it('tells how many permits count, where somebody before it names fewer', () => {
    const queue = new Queue();
    const [few, many] = [queue.enter(2), queue.enter(5)];
    expect(getQueuePosition(few, queue.names, NAMES)).toEqual({ inTheWay: [], permits: undefined });
    expect(getQueuePosition(many, queue.names, NAMES)).toEqual({ inTheWay: [], permits: 2 });
  });
});
