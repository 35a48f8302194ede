import type { RuleName } from './rule.js';
import {
  asserted,
  backendRequest,
  violatedRules,
  granted,
  late,
  lost,
  releasing,
  type Script,
} from './script.fixture.js';

describe('the rules for the end of a lease', () => {
  it.each<[string, RuleName[], Script]>([
    [
      'a renewal after the release',
      ['renewals'],
      [
        [0, 'A', backendRequest('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [10, 'A', backendRequest('release', 'invoke')],
        [100, 'A', backendRequest('renew', 'invoke', { decidedAt: 100 })],
      ],
    ],
    [
      'a renewal after the backend rejected an earlier one',
      ['renewals'],
      [
        [0, 'A', backendRequest('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [101, 'A', backendRequest('renew', 'no')],
        [110, 'A', backendRequest('renew', 'invoke', { decidedAt: 110 })],
      ],
    ],
    [
      'a renewal after the lease ended',
      ['renewals'],
      [
        [0, 'A', backendRequest('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [271, 'A', backendRequest('renew', 'invoke', { decidedAt: 271 })],
      ],
    ],
    [
      'a renewal that a paused process starts when it resumes after the lease ended',
      ['renewals'],
      [
        [0, 'A', backendRequest('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [450, 'A', backendRequest('renew', 'invoke', { decidedAt: 450 })],
        [451, 'A', late(400)],
      ],
    ],
    [
      'a loss that is reported late, although before the deadline',
      ['signal'],
      [
        [1, 'A', granted('a', '5', 300)],
        [299, 'A', lost('a', 300, 270)],
      ],
    ],
    [
      'a loss that is reported long after a paused process resumed',
      ['signal'],
      [
        [1, 'A', granted('a', '5', 300)],
        [450, 'A', late(200)],
        [510, 'A', lost('a', 300, 270)],
      ],
    ],
    [
      'a loss that is never reported',
      ['signal'],
      [
        [1, 'A', granted('a', '5', 300)],
        [271, 'A', releasing('a', 300, 270)],
      ],
    ],
    [
      'assertHeld() that passes after the deadline',
      ['assert'],
      [
        [1, 'A', granted('a', '5', 300)],
        [301, 'A', asserted('a', 301, 300)],
      ],
    ],
    [
      'assertHeld() that passes within the safety margin before the deadline',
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
  ])('report %s', (_, rules, script) => {
    expect(violatedRules(script)).toEqual(rules);
  });

  it.each<[string, Script]>([
    [
      'a renewal that was started in time but sent after a pause',
      [
        [0, 'A', backendRequest('grant', 'ok', { deadline: 300, safeUntil: 270 })],
        [450, 'A', backendRequest('renew', 'invoke', { decidedAt: 100 })],
        [451, 'A', late(400)],
      ],
    ],
    [
      'assertHeld() that passed just before the process was paused',
      [
        [1, 'A', granted('a', '5', 300)],
        [450, 'A', asserted('a', 200, 300, 270)],
        [451, 'A', late(250)],
        [451, 'A', lost('a', 300, 270)],
      ],
    ],
    [
      'a loss that is reported slightly late, right after a pause, or during the release',
      [
        [1, 'A', granted('a', '5', 300)],
        [290, 'A', lost('a', 300, 270)],
        [400, 'A', granted('b', '6', 700)],
        [900, 'A', late(400)],
        [905, 'A', lost('b', 700, 670)],
        [1_000, 'A', granted('c', '7', 1_300)],
        [1_271, 'A', releasing('c', 1_300, 1_270)],
        [1_271, 'A', lost('c', 1_300, 1_270)],
      ],
    ],
  ])('accept %s', (_, script) => {
    expect(violatedRules(script)).toEqual([]);
  });
});
