import { isOf, NodeNames, RECIPES } from '../../../../lib/backends/zookeeper/recipe/lock-node.js';
import { component } from '../../../../lib/backends/zookeeper/client/nodes.js';
import { LockParent } from '../../../../lib/backends/zookeeper/recipe/parent.js';
import { positionOf } from '../../../../lib/backends/zookeeper/recipe/queue.js';

const NAMES = RECIPES.mutex;
const ALONE = { mode: 'exclusive' } as const;
const SHARED = { mode: 'shared' } as const;
const FIVE = { mode: 'shared', permits: 5 } as const;

describe('keys as one component of a path', () => {
  it.each([
    ['order:42', 'order:42'],
    ['a/b', 'a%2Fb'],
    ['50%', '50%25'],
    ['ä ', '%C3%A4%20'],
    ['.', '%2E'],
    ['..', '%2E%2E'],
    ['...', '...'],
    ['𝄞', '%F0%9D%84%9E'],
  ])('%j is %j', (key, name) => {
    expect(component(key)).toBe(name);
    expect(decodeURIComponent(component(key))).toBe(key);
  });
});

describe('names of lock nodes', () => {
  it('are those of Curator, and bear their owner', () => {
    const name = `${NAMES.prefixOf('me', ALONE)}0000000007`;
    expect(name).toBe('_c_me-lock-0000000007');
    expect(NAMES.sequenceOf(name)).toBe(7);
    expect(isOf('me', name)).toBe(true);
    expect(isOf('m', name)).toBe(false);
  });

  it('are ordered by number, whatever stands before it', () => {
    const children = [
      '_c_zz-lock-0000000003',
      '_c_aa-lock-0000000009',
      'lock-0000000001',
      '0f__lock__-lock-0000000005',
      '_c_bb-permits2-shared-lock-0000000002',
    ];
    expect(NAMES.inOrder(children)).toEqual([
      'lock-0000000001',
      '_c_bb-permits2-shared-lock-0000000002',
      '_c_zz-lock-0000000003',
      '0f__lock__-lock-0000000005',
      '_c_aa-lock-0000000009',
    ]);
  });

  it.each([
    ['mutex', ALONE, '_c_me-lock-', 1],
    ['mutex', SHARED, '_c_me-shared-lock-', Infinity],
    ['mutex', FIVE, '_c_me-permits5-shared-lock-', 5],
    ['read-write-lock', ALONE, '_c_me-__WRIT__', 1],
    ['read-write-lock', SHARED, '_c_me-__READ__', Infinity],
    ['read-write-lock', FIVE, '_c_me-permits5-__READ__', 5],
  ] as const)('tell how the key is wanted: %s, %j: %s', (recipe, wish, prefix, permits) => {
    const names: NodeNames = RECIPES[recipe];
    const name = `${prefix}0000000007`;
    expect(names.prefixOf('me', wish)).toBe(prefix);
    expect([names.permitsOf(name), names.sequenceOf(name), isOf('me', name)]).toEqual([permits, 7, true]);
  });

  it('that are numbered beyond the highest number, or below zero, as the server does after its last, are worn out', () => {
    const layout = { pathOf: (key: string) => key, names: NAMES, containers: true, highestSequence: 7 };
    const parent = new LockParent('/locks/k', layout);
    expect(
      ['0000000007', '0000000008', '2147483647', '-2147483648'].map((n) => parent.isWornOut(`_c_a-lock-${n}`)),
    ).toEqual([false, true, true, true]);
  });

  it('an owner whose name looks like a number of the queue has its own rank all the same', () => {
    const mine = `${NAMES.prefixOf('a-lock-9', ALONE)}0000000002`;
    expect(NAMES.sequenceOf(mine)).toBe(2);
    expect(positionOf(mine, [mine, '_c_b-lock-0000000003'], NAMES).inTheWay).toEqual([]);
  });
});
