import { belongsToOwner, NodeNames, RECIPES } from '../../../../lib/backends/zookeeper/recipe/lock-node.js';
import { encodePathSegment } from '../../../../lib/backends/zookeeper/client/nodes.js';
import { LockParent } from '../../../../lib/backends/zookeeper/recipe/parent.js';
import { getQueuePosition } from '../../../../lib/backends/zookeeper/recipe/queue.js';

const NAMES = RECIPES.mutex;
const EXCLUSIVE = { mode: 'exclusive' } as const;
const SHARED = { mode: 'shared' } as const;
const FIVE_PERMITS = { mode: 'shared', permits: 5 } as const;

describe('encodePathSegment()', () => {
  it.each([
    ['order:42', 'order:42'],
    ['a/b', 'a%2Fb'],
    ['50%', '50%25'],
    ['ä ', '%C3%A4%20'],
    ['.', '%2E'],
    ['..', '%2E%2E'],
    ['...', '...'],
    ['𝄞', '%F0%9D%84%9E'],
  ])('encodes %j as %j', (key, name) => {
    expect(encodePathSegment(key)).toBe(name);
    expect(decodeURIComponent(encodePathSegment(key))).toBe(key);
  });
});

describe('lock node names', () => {
  it("follow Curator's format and contain the owner", () => {
    const name = `${NAMES.getPrefix('me', EXCLUSIVE)}0000000007`;
    expect(name).toBe('_c_me-lock-0000000007');
    expect(NAMES.parseSequence(name)).toBe(7);
    expect(belongsToOwner('me', name)).toBe(true);
    expect(belongsToOwner('m', name)).toBe(false);
  });

  it('are sorted by sequence number, regardless of the prefix', () => {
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
    ['mutex', EXCLUSIVE, '_c_me-lock-', 1],
    ['mutex', SHARED, '_c_me-shared-lock-', Infinity],
    ['mutex', FIVE_PERMITS, '_c_me-permits5-shared-lock-', 5],
    ['read-write-lock', EXCLUSIVE, '_c_me-__WRIT__', 1],
    ['read-write-lock', SHARED, '_c_me-__READ__', Infinity],
    ['read-write-lock', FIVE_PERMITS, '_c_me-permits5-__READ__', 5],
  ] as const)('encode the lock mode: %s, %j: %s', (recipe, access, prefix, permits) => {
    const names: NodeNames = RECIPES[recipe];
    const name = `${prefix}0000000007`;
    expect(names.getPrefix('me', access)).toBe(prefix);
    expect([names.parsePermits(name), names.parseSequence(name), belongsToOwner('me', name)]).toEqual([
      permits,
      7,
      true,
    ]);
  });

  it('show that the sequence is exhausted if the number exceeds the maximum or has overflowed', () => {
    const layout = { pathOf: (key: string) => key, names: NAMES, containers: true, maxSequence: 7 };
    const parent = new LockParent('/locks/k', layout);
    expect(
      ['0000000007', '0000000008', '2147483647', '-2147483648'].map((n) =>
        parent.isSequenceExhausted(`_c_a-lock-${n}`),
      ),
    ).toEqual([false, true, true, true]);
  });

  it('keep their queue position if the owner looks like a sequence number', () => {
    const ownNode = `${NAMES.getPrefix('a-lock-9', EXCLUSIVE)}0000000002`;
    expect(NAMES.parseSequence(ownNode)).toBe(2);
    expect(getQueuePosition(ownNode, [ownNode, '_c_b-lock-0000000003'], NAMES).blockers).toEqual([]);
  });
});
