import * as fc from 'fast-check';
import { RECIPES } from '../../../../lib/backends/zookeeper/recipe/lock-node.js';
import { hasWaiters, getQueuePosition } from '../../../../lib/backends/zookeeper/recipe/queue.js';
import { propertyRuns } from '../../../support/rounds.js';

const NAMES = RECIPES.mutex;

/** Models the lock nodes of one key. Each node rereads the queue only when one of its blockers is deleted. */
class Queue {
  #next = 0;
  readonly #blockers = new Map<string, readonly string[]>();

  get names(): string[] {
    return [...this.#blockers.keys()];
  }

  get holders(): string[] {
    return this.names.filter((name) => this.#blockers.get(name)?.length === 0);
  }

  /** @param permits 1 for an exclusive lock, Infinity for a shared lock without a limit */
  enter(permits: number): string {
    const access =
      permits === 1
        ? ({ mode: 'exclusive' } as const)
        : ({ mode: 'shared', permits: permits === Infinity ? undefined : permits } as const);
    const name = NAMES.getPrefix('me', access) + String(this.#next++).padStart(10, '0');
    this.#blockers.set(name, []);
    this.#readBlockers(name);
    return name;
  }

  /** @returns the number of waiters that are woken */
  leave(name: string): number {
    this.#blockers.delete(name);
    const woken = this.names.filter((other) => this.#blockers.get(other)?.includes(name));
    for (const other of woken) this.#readBlockers(other);
    return woken.length;
  }

  #readBlockers(name: string): void {
    // The server lists children in no particular order.
    this.#blockers.set(name, getQueuePosition(name, this.names.toReversed(), NAMES).blockers);
  }
}

/** The nodes that should hold the key in a strictly FIFO queue. */
function getExpectedHolders(names: readonly string[]): string[] {
  let limit = Infinity;
  return names.filter((name, index) => {
    limit = Math.min(limit, NAMES.parsePermits(name));
    return index < limit;
  });
}

describe("a key's queue in ZooKeeper", () => {
  it('immediately grants the key to exactly the expected holders, for any sequence of arrivals and departures', async () => {
    const step = fc.oneof(
      fc.record({ enter: fc.constantFrom(1, 2, 3, 5, Infinity) }),
      fc.record({ leave: fc.nat({ max: 20 }) }),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const queue = new Queue();
        for (const action of steps) {
          if ('enter' in action) queue.enter(action.enter);
          else if (queue.names.length > 0) queue.leave(queue.names[action.leave % queue.names.length] as string);
          const { names, holders } = queue;
          expect(holders).toEqual(getExpectedHolders(names));
          expect(holders.length).toBeLessThanOrEqual(
            Math.min(Infinity, ...holders.map((holder) => NAMES.parsePermits(holder))),
          );
          expect(hasWaiters(names.toReversed(), NAMES)).toBe(holders.length < names.length);
        }
      }),
      propertyRuns(10_000),
    );
  });

  it.each([
    ['releasing an exclusive lock wakes at most one waiter', 1, 1],
    ['releasing one of five permits wakes at most five waiters', 5, 5],
  ])('%s, however long the queue is', (_case, permits, limit) => {
    const queue = new Queue();
    const [first] = Array.from({ length: 100 }, () => queue.enter(permits));
    expect(queue.leave(first as string)).toBeLessThanOrEqual(limit);
    expect(queue.holders).toHaveLength(permits);
  });

  it('reports the effective permit limit if an earlier node has a lower one', () => {
    const queue = new Queue();
    const [few, many] = [queue.enter(2), queue.enter(5)];
    expect(getQueuePosition(few, queue.names, NAMES)).toEqual({ blockers: [], permits: undefined });
    expect(getQueuePosition(many, queue.names, NAMES)).toEqual({ blockers: [], permits: 2 });
  });
});
