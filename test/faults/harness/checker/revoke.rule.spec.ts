import type { EventData } from '../history/event.js';
import type { RuleName } from './rule.js';
import { granted, releasing, type Script, violatedRules } from './script.fixture.js';

const revoke = (token: string): EventData => ({ op: 'revoke', key: 'k', token });
const REVOKED_UNTIL_300: Script = [
  [0, 'A', granted('a', '1', 200)],
  [40, 'harness', revoke('1')],
  [50, 'A', { op: 'revoked', call: 'a', key: 'k', token: '1', deadline: 300 }],
];

describe('the rules for revoked leases', () => {
  it.each<[string, RuleName[], Script]>([
    [
      'a grant while the revoked work continues',
      ['overlap'],
      [...REVOKED_UNTIL_300, [250, 'B', granted('b', '2', 600)]],
    ],
    ['a grant after the revoked lease has run out', [], [...REVOKED_UNTIL_300, [301, 'B', granted('b', '2', 600)]]],
    [
      'a grant after the revoked work has settled',
      [],
      [...REVOKED_UNTIL_300, [90, 'A', releasing('a', 300)], [100, 'B', granted('b', '2', 400)]],
    ],
    ['a revoke that hits another grant', ['revoke'], REVOKED_UNTIL_300.with(1, [40, 'harness', revoke('0')])],
  ])('%s violates %j', (_title, rules, script) => {
    expect(violatedRules(script)).toEqual(rules);
  });
});
