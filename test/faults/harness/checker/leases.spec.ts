import type { RuleName } from './rule.js';
import { asserted, atStore, broken, granted, late, lost, over, type Script } from './script.fixture.js';

describe('the checker, of holders whose leases end,', () => {
  it.each<[string, RuleName[], Script]>([
    [
      '(g) a renewal after the release',
      ['renewals'],
      [
        [0, 'A', atStore('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [10, 'A', atStore('give-back', 'invoke')],
        [100, 'A', atStore('renew', 'invoke', { decidedAt: 100 })],
      ],
    ],
    [
      '(g) a renewal after the store has refused one',
      ['renewals'],
      [
        [0, 'A', atStore('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [101, 'A', atStore('renew', 'no')],
        [110, 'A', atStore('renew', 'invoke', { decidedAt: 110 })],
      ],
    ],
    [
      '(g) a renewal after the end',
      ['renewals'],
      [
        [0, 'A', atStore('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [271, 'A', atStore('renew', 'invoke', { decidedAt: 271 })],
      ],
    ],
    [
      '(g) a renewal that who stood still decides upon as soon as it gets up',
      ['renewals'],
      [
        [0, 'A', atStore('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [450, 'A', atStore('renew', 'invoke', { decidedAt: 450 })],
        [451, 'A', late(400)],
      ],
    ],
    [
      'a loss that is told late, though before the lease ends',
      ['signal'],
      [
        [1, 'A', granted('a', '5', 300)],
        [299, 'A', lost('a', 300, 270)],
      ],
    ],
    [
      'a loss that is told long after who stood still has got up',
      ['signal'],
      [
        [1, 'A', granted('a', '5', 300)],
        [450, 'A', late(200)],
        [510, 'A', lost('a', 300, 270)],
      ],
    ],
    [
      'a loss that nobody is told of',
      ['signal'],
      [
        [1, 'A', granted('a', '5', 300)],
        [271, 'A', over('a', 300, 270)],
      ],
    ],
    [
      'assertHeld() that passes after the end',
      ['assert'],
      [
        [1, 'A', granted('a', '5', 300)],
        [301, 'A', asserted('a', 301, 300)],
      ],
    ],
    [
      'assertHeld() that passes when the holder ought to have stopped',
      ['assert'],
      [
        [1, 'A', granted('a', '5', 300)],
        [271, 'A', asserted('a', 271, 300, 270)],
      ],
    ],
    [
      'assertHeld() that passes after the loss',
      ['assert'],
      [
        [1, 'A', granted('a', '5', 300)],
        [200, 'A', lost('a', 300)],
        [201, 'A', asserted('a', 201, 300)],
      ],
    ],
  ])('sees %s', (_, rules, script) => {
    expect(broken(script)).toEqual(rules);
  });

  it.each<[string, Script]>([
    [
      'a renewal is decided upon in time, and asked for by who stood still in between',
      [
        [0, 'A', atStore('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [450, 'A', atStore('renew', 'invoke', { decidedAt: 100 })],
        [451, 'A', late(400)],
      ],
    ],
    [
      'who is stopped while it hears that it holds the key was told the truth',
      [
        [1, 'A', granted('a', '5', 300)],
        [450, 'A', asserted('a', 200, 300, 270)],
        [451, 'A', late(250)],
        [451, 'A', lost('a', 300, 270)],
      ],
    ],
    [
      'a loss is told a little late, or as soon as who stood still gets up, or when the key is given back',
      [
        [1, 'A', granted('a', '5', 300)],
        [290, 'A', lost('a', 300, 270)],
        [400, 'A', granted('b', '6', 700)],
        [900, 'A', late(400)],
        [905, 'A', lost('b', 700, 670)],
        [1_000, 'A', granted('c', '7', 1_300)],
        [1_271, 'A', over('c', 1_300, 1_270)],
        [1_271, 'A', lost('c', 1_300, 1_270)],
      ],
    ],
  ])('%s', (_, script) => {
    expect(broken(script)).toEqual([]);
  });
});
