import { belongsToOwner, NodeNames, RECIPES } from '../../../../lib/backends/zookeeper/recipe/lock-node.js';
import { encodePathSegment } from '../../../../lib/backends/zookeeper/client/nodes.js';
import { LockParent } from '../../../../lib/backends/zookeeper/recipe/parent.js';
import { getQueuePosition } from '../../../../lib/backends/zookeeper/recipe/queue.js';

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
    expect(encodePathSegment(key)).toBe(name);
    expect(decodeURIComponent(encodePathSegment(key))).toBe(key);
  });
});

describe('names of lock nodes', () => {
  it('are those of Curator, and bear their owner', () => {
    const name = `${NAMES.getPrefix('me', ALONE)}0000000007`;
    expect(name).toBe('_c_me-lock-0000000007');
    expect(NAMES.parseSequence(name)).toBe(7);
    expect(belongsToOwner('me', name)).toBe(true);
    expect(belongsToOwner('m', name)).toBe(false);
  });

  it('are ordered by number, whatever stands before it', () => {
    const children = [
      '_c_zz-lock-0000000003',
      '_c_aa-lock-0000000009',
      'lock-0000000001',
      '0f__lock__-lock-0000000005',
      '_c_bb-permits2-shared-lock-0000000002',
    ];
    expect(NAMES.sortBySequence(children)).toEqual([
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
    expect(names.getPrefix('me', wish)).toBe(prefix);
    expect([names.parsePermits(name), names.parseSequence(name), belongsToOwner('me', name)]).toEqual([
      permits,
      7,
      true,
    ]);
  });

  it('that are numbered beyond the highest number, or below zero, as the server does after its last, are worn out', () => {
    const layout = { pathOf: (key: string) => key, names: NAMES, containers: true, maxSequence: 7 };
    const parent = new LockParent('/locks/k', layout);
    expect(
      ['0000000007', '0000000008', '2147483647', '-2147483648'].map((n) =>
        parent.isSequenceExhausted(`_c_a-lock-${n}`),
      ),
    ).toEqual([false, true, true, true]);
  });

  it('an owner whose name looks like a number of the queue has its own rank all the same', () => {
    const mine = `${NAMES.getPrefix('a-lock-9', ALONE)}0000000002`;
    expect(NAMES.parseSequence(mine)).toBe(2);
    expect(getQueuePosition(mine, [mine, '_c_b-lock-0000000003'], NAMES).blockers).toEqual([]);
  });
});
